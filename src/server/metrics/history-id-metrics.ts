import type { Metrics } from '../../api/ops/metrics.js'
import type { Clock } from '../../ports/clock.js'

const FAMILY = 'etcd_network_peer_history_mismatch_timestamp_seconds'

/**
 * Exports the peers that were rejected for their history. Such a peer may serve no clients, so only
 * the other members can tell `etcdctl doctor` about it. `mismatches` has monotonic times.
 */
export function exportHistoryMismatches(
  metrics: Metrics,
  mismatches: ReadonlyMap<string, number>,
  clock: Clock,
): void {
  metrics.onScrape(() => {
    metrics.clear(FAMILY)
    const offsetMs = clock.wallMs() - clock.monotonicMs()
    for (const [Remote, atMs] of mismatches)
      metrics.set(FAMILY, (atMs + offsetMs) / 1000, { Remote })
  })
}
