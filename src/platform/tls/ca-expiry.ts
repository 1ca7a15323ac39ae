import type { X509Certificate } from 'node:crypto'

/** Longer chains are not followed, which also ends cycles of cross-signed CAs. */
const CHAIN_LENGTH_MAX = 8

/** When a certificate expires, ms since 1970. */
export const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo)

/**
 * When `certificate` loses its last chain of valid CAs among `pool`, ms since 1970. A renewed CA
 * with the same key replaces the old one. Undefined if `pool` has no issuer of the certificate.
 */
export function caExpiryOf(
  certificate: X509Certificate,
  pool: readonly X509Certificate[],
  length = 1,
): number | undefined {
  const isSignedBy = (issuer: X509Certificate): boolean =>
    certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
  if (length > CHAIN_LENGTH_MAX || isSignedBy(certificate)) return undefined
  const ends = pool.filter(isSignedBy).map((issuer) => {
    const rest = pool.filter((other) => other !== issuer)
    return Math.min(endOf(issuer), caExpiryOf(issuer, rest, length + 1) ?? Number.POSITIVE_INFINITY)
  })
  return ends.length === 0 ? undefined : Math.max(...ends)
}
