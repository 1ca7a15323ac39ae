/** Verifies certificate signatures with `node:crypto`, for the algorithms that Go allows. */
import { constants, createPublicKey, type KeyObject, verify } from 'node:crypto'
import { type Certificate, KEY_TYPES } from './certificate.js'
import { DER, DerValue } from './der.js'

interface Algorithm {
  readonly keyType: 'rsa' | 'ec' | 'ed25519'
  readonly hash: string | null
  readonly isPss?: true
}

/** By OID in hex. MD5, SHA-1 and SHA-224 are absent on purpose. */
const ALGORITHMS = new Map<string, Algorithm>([
  ['2a864886f70d01010b', { keyType: 'rsa', hash: 'sha256' }],
  ['2a864886f70d01010c', { keyType: 'rsa', hash: 'sha384' }],
  ['2a864886f70d01010d', { keyType: 'rsa', hash: 'sha512' }],
  ['2a8648ce3d040302', { keyType: 'ec', hash: 'sha256' }],
  ['2a8648ce3d040303', { keyType: 'ec', hash: 'sha384' }],
  ['2a8648ce3d040304', { keyType: 'ec', hash: 'sha512' }],
  ['2b6570', { keyType: 'ed25519', hash: null }],
])
const RSA_PSS = '2a864886f70d01010a'
const PSS_HASH_TAG = 0xa0
const PSS_HASHES = new Map([
  ['608648016503040201', 'sha256'],
  ['608648016503040202', 'sha384'],
  ['608648016503040203', 'sha512'],
])
const RSA_BITS_MIN = 1024
/** A larger key would make a handshake expensive. */
const RSA_BITS_MAX = 8192

function algorithmOf({ algorithm }: Certificate): Algorithm | undefined {
  const [id, parameters] = algorithm.children(DER.sequence)
  if (id?.hex !== RSA_PSS) return ALGORITHMS.get(id?.hex ?? '')
  const hashId = parameters?.children(DER.sequence)[0]?.children(PSS_HASH_TAG)[0]
  const hash = PSS_HASHES.get(hashId?.children(DER.sequence)[0]?.hex ?? '')
  return hash === undefined ? undefined : { keyType: 'rsa', hash, isPss: true }
}

/** The size of the certificate's RSA key; undefined for other keys. Throws if it is malformed. */
export function rsaBitsOf({ keyType, publicKey }: Certificate): number | undefined {
  const [, key] = DerValue.of(publicKey).children(DER.sequence)
  if (key === undefined || keyType !== KEY_TYPES.rsa) return undefined
  const [modulus] = DerValue.of(key.content.subarray(1)).children(DER.sequence)
  return BigInt(`0x0${modulus?.hex ?? ''}`).toString(2).length
}

/** Whether Go accepts this type and size of key. Throws if the key is malformed. */
export function hasSupportedKey(certificate: Certificate): boolean {
  const bits = rsaBitsOf(certificate)
  if (bits !== undefined) return bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX
  return certificate.keyType === KEY_TYPES.ec || certificate.keyType === KEY_TYPES.ed25519
}

/** Importing a key costs more than a verification, and the trusted CAs are used repeatedly. */
const keys = new WeakMap<Certificate, KeyObject>()

/** Whether the key of `issuer` has signed the certificate. Never throws. */
export function isSignedBy(certificate: Certificate, issuer: Certificate): boolean {
  try {
    const algorithm = algorithmOf(certificate)
    if (algorithm === undefined || !hasSupportedKey(issuer)) return false
    const key =
      keys.get(issuer) ?? createPublicKey({ key: issuer.publicKey, format: 'der', type: 'spki' })
    keys.set(issuer, key)
    if (key.asymmetricKeyType !== algorithm.keyType) return false
    const padding = algorithm.isPss && {
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
    }
    return verify(algorithm.hash, certificate.signed, { key, ...padding }, certificate.signature)
  } catch {
    return false
  }
}
