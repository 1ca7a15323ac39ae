import type { Metrics } from '../../api/ops/metrics.js'
import type { TlsIdentity } from '../../platform/tls/tls.js'
import type { Log } from '../../ports/log.js'
import type { Identities } from './identities.js'

const HOUR_MS = 3_600_000
/** How long before a certificate expires the warning is logged. */
const WARNING_MS = 24 * HOUR_MS
/** Shorter RSA keys work, as in etcd, but are within reach of an attacker. */
const RSA_BITS_ADVISED = 2048

interface Dependencies {
  readonly metrics: Metrics
  readonly log: Log
  readonly every: (intervalMs: number, work: () => void) => void
  readonly wallMs: () => number
}

/**
 * Exports the expiry time of this member's certificates as a metric, and warns once about each that
 * expires within a day or has a weak key. Renewed files are reloaded automatically.
 */
export function watchCertificateExpiry(
  identities: Identities,
  { metrics, log, every, wallMs }: Dependencies,
): void {
  const sides = Object.entries(identities) as [keyof Identities, TlsIdentity | undefined][]
  const warnedOf = new Map<string, number>()
  const warnedOfKeys = new Set<string>()
  const checkKey = (side: string, identity: TlsIdentity): void => {
    const key = identity.smallestRsaKey()
    if (key === undefined || key.bits >= RSA_BITS_ADVISED || warnedOfKeys.has(key.file)) return
    warnedOfKeys.add(key.file)
    const message = 'certificate has a weak RSA key; replace it with one of at least 2048 bits'
    log.warn(message, { side, ...key })
  }
  const check = (): void => {
    for (const [side, identity] of sides) {
      if (identity === undefined) continue
      checkKey(side, identity)
      const { file, endMs } = identity.earliestExpiry()
      const leftMs = endMs - wallMs()
      if (leftMs > WARNING_MS || warnedOf.get(side) === endMs) continue
      warnedOf.set(side, endMs)
      log.warn(leftMs > 0 ? 'certificate expires soon' : 'certificate has expired', {
        side,
        'cert-file': file,
        'not-after': new Date(endMs).toISOString(),
      })
    }
  }
  metrics.onScrape(() => {
    for (const [side, identity] of sides) {
      if (identity === undefined) continue
      const seconds = identity.earliestExpiry().endMs / 1000
      metrics.set('etcd_server_certificate_end_timestamp_seconds', seconds, { side })
      const bits = identity.smallestRsaKey()?.bits ?? 0
      metrics.set('etcd_server_certificate_rsa_key_bits', bits, { side })
      const caEndMs = identity.caExpiryMs()
      if (caEndMs !== undefined)
        metrics.set('etcd_server_ca_end_timestamp_seconds', caEndMs / 1000, { side })
    }
  })
  check()
  every(HOUR_MS, check)
}
