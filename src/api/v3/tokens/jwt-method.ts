/**
 * JWT signing methods (RFC 7518, RFC 8037) on node:crypto. Like etcd, they accept RSA-PSS
 * signatures with any salt length, which fast-jwt, jose and jsonwebtoken reject.
 */
import {
  constants,
  createHmac,
  type KeyObject,
  type SignKeyObjectInput,
  sign,
  timingSafeEqual,
  type VerifyKeyObjectInput,
  verify,
} from 'node:crypto'

/** The kind of key that a method needs. */
type JwtKeyKind = 'secret' | 'rsa' | 'ec' | 'ed25519'

export interface JwtMethod {
  /** The `alg` header of a token. */
  readonly name: string
  readonly keyKind: JwtKeyKind
  /** `undefined` if the algorithm fixes the digest. */
  readonly digest: string | undefined
  /** The elliptic curve that the key must use. */
  readonly curve?: string
  readonly isPss?: boolean
}

const DIGESTS = [
  ['256', 'prime256v1'],
  ['384', 'secp384r1'],
  ['512', 'secp521r1'],
] as const

const METHODS: ReadonlyMap<string, JwtMethod> = new Map(
  [
    ...DIGESTS.flatMap(([bits, curve]): JwtMethod[] => {
      const digest = `sha${bits}`
      return [
        { name: `HS${bits}`, keyKind: 'secret', digest },
        { name: `RS${bits}`, keyKind: 'rsa', digest },
        { name: `PS${bits}`, keyKind: 'rsa', digest, isPss: true },
        { name: `ES${bits}`, keyKind: 'ec', digest, curve },
      ]
    }),
    { name: 'EdDSA', keyKind: 'ed25519', digest: undefined } satisfies JwtMethod,
  ].map((method) => [method.name, method]),
)

/** `undefined` for an unknown method. */
export const findJwtMethod = (name: string): JwtMethod | undefined => METHODS.get(name)

function withKey(method: JwtMethod, key: KeyObject): SignKeyObjectInput & VerifyKeyObjectInput {
  if (method.isPss === true) {
    const saltLength = constants.RSA_PSS_SALTLEN_DIGEST
    return { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength }
  }
  // JWT encodes an ECDSA signature as fixed-length r and s, not as DER.
  return method.keyKind === 'ec' ? { key, dsaEncoding: 'ieee-p1363' } : { key }
}

/** The signature of a token's first two parts. */
export function signJwt(method: JwtMethod, key: KeyObject, signed: string): Buffer {
  if (method.keyKind === 'secret') {
    return createHmac(method.digest ?? '', key)
      .update(signed)
      .digest()
  }
  return sign(method.digest, Buffer.from(signed), withKey(method, key))
}

export function isJwtSignature(
  method: JwtMethod,
  key: KeyObject,
  { signed, signature }: Readonly<{ signed: string; signature: Buffer }>,
): boolean {
  if (method.keyKind === 'secret') {
    const expected = signJwt(method, key, signed)
    return expected.length === signature.length && timingSafeEqual(expected, signature)
  }
  const input = withKey(method, key)
  // The signer may have used another salt length.
  if (method.isPss === true) input.saltLength = constants.RSA_PSS_SALTLEN_AUTO
  return verify(method.digest, Buffer.from(signed), input, signature)
}
