/** Restricts keys and signature algorithms to those of Go. `node:crypto` does the verification. */
import { type Certificate, KEY_TYPES } from './certificate.js'
import { DER } from './der.js'

/** RSA and ECDSA with SHA-256, SHA-384 or SHA-512, by OID in hex. Weaker hashes are absent. */
const RSA_OR_ECDSA = /^(?:2a864886f70d01010[bcd]|2a8648ce3d04030[234])$/
/** RSA-PSS with one of those hashes for both message and mask, and a salt of the hash's size. */
const RSA_PSS = Object.entries({ '01': '20', '02': '30', '03': '40' }).map(([hash, saltBytes]) => {
  const hashId = `30..06096086480165030402${hash}(?:0500)?`
  const mask = `30..06092a864886f70d010108${hashId}`
  const parameters = `a0..${hashId}a1..${mask}a2030201${saltBytes}(?:a303020101)?`
  return new RegExp(`^06092a864886f70d01010a30..${parameters}$`)
})
const RSA_BITS_MIN = 1024
/** A larger key would make a handshake expensive. */
const RSA_BITS_MAX = 8192
const RSA_EXPONENT_MAX = 2 ** 31 - 1

/** Whether Go verifies signatures of the kind that this certificate has. */
export function hasSupportedAlgorithm({ algorithm }: Certificate): boolean {
  const id = algorithm.first(DER.sequence).hex
  if (id === KEY_TYPES.ed25519) return algorithm.children(DER.sequence).length === 1
  return RSA_OR_ECDSA.test(id) || RSA_PSS.some((pattern) => pattern.test(algorithm.hex))
}

/** Whether Go accepts this type and size of key. Throws if the key is invalid. */
export function hasSupportedKey({ keyType, rsa, x509 }: Certificate): boolean {
  if (!Object.values(KEY_TYPES).includes(keyType)) return false
  // Reading the key checks that an elliptic-curve point is on its curve.
  void x509().publicKey
  if (rsa === undefined) return true
  const { bits, exponent } = rsa
  if (exponent < 3 || exponent > RSA_EXPONENT_MAX) return false
  return bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX
}

/** Whether the key of `issuer` has signed the certificate. Never throws. */
export function isSignedBy(certificate: Certificate, issuer: Certificate): boolean {
  try {
    if (!hasSupportedAlgorithm(certificate) || !hasSupportedKey(issuer)) return false
    return certificate.x509().verify(issuer.x509().publicKey)
  } catch {
    return false
  }
}
