import type { Metrics } from '../../api/ops/metrics.js'
import type { Clock } from '../../ports/clock.js'
import type { DataLocation } from '../recovery/data-location.js'
import { countRecentRepairs, readRepairs } from '../recovery/repair-history.js'

/** Exports the repairs of the last day, also of earlier processes. Call it after recovery. */
export function exportRepairs(metrics: Metrics, location: DataLocation, clock: Clock): void {
  const records = readRepairs(location)
  metrics.set('etcd_server_repair_in_progress', 0)
  metrics.onScrape(() => {
    metrics.set('etcd_server_recent_repairs', countRecentRepairs(records, clock.wallMs()))
  })
}
