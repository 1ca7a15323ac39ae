import { certificatesIn } from './certificate-file.js'
import type { CertificatePair } from './reloaded-pair.js'

const expiries = new WeakMap<CertificatePair, number>()

/**
 * Earliest expiry in a certificate file, ms since 1970. An expired intermediate breaks the chain.
 */
export function expiryOf(pair: CertificatePair): number {
  const known = expiries.get(pair)
  if (known !== undefined) return known
  const endMs = Math.min(...certificatesIn(pair.cert).map(({ validTo }) => Date.parse(validTo)))
  expiries.set(pair, endMs)
  return endMs
}
