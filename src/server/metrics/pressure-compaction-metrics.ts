import type { Metrics } from '../../api/ops/metrics.js'
import type { PressureCompactor } from '../../member/backend/pressure-compactor.js'

const BLOCKED = 'etcd_server_pressure_compaction_blocked'

/** Exports what `--pressure-compaction-retention` does, for operators and `etcdctl doctor`. */
export function exportPressureCompactions(
  metrics: Metrics,
  { counts, obstacles }: Pick<PressureCompactor, 'counts' | 'obstacles'>,
  retentionMs: number,
): void {
  metrics.set('etcd_server_pressure_compaction_retention_seconds', retentionMs / 1000)
  metrics.onScrape(() => {
    for (const [cause, count] of Object.entries(counts))
      metrics.set('etcd_server_pressure_compactions_total', count, { cause })
    metrics.clear(BLOCKED)
    for (const [cause, reason] of obstacles) metrics.set(BLOCKED, 1, { cause, reason })
  })
}
