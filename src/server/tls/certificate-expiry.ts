import type { Metrics } from '../../api/ops/metrics.js'
import type { TlsIdentity } from '../../platform/tls/tls.js'
import type { Log } from '../../ports/log.js'
import type { Identities } from './identities.js'

const HOUR_MS = 3_600_000
/** How long before a certificate expires the warning is logged. */
const WARNING_MS = 24 * HOUR_MS

interface Dependencies {
  readonly metrics: Metrics
  readonly log: Log
  readonly every: (intervalMs: number, work: () => void) => void
  readonly wallMs: () => number
}

/**
 * Exports the expiry time of this member's certificates as a metric, and warns once about each that
 * expires within a day. Renewed files are reloaded automatically.
 */
export function watchCertificateExpiry(
  identities: Identities,
  { metrics, log, every, wallMs }: Dependencies,
): void {
  const sides = Object.entries(identities) as [keyof Identities, TlsIdentity | undefined][]
  const warnedOf = new Map<string, number>()
  const check = (): void => {
    for (const [side, identity] of sides) {
      if (identity === undefined) continue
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
      const caEndMs = identity.caExpiryMs()
      if (caEndMs !== undefined)
        metrics.set('etcd_server_ca_end_timestamp_seconds', caEndMs / 1000, { side })
    }
  })
  check()
  every(HOUR_MS, check)
}
