import type { Metrics } from '../../api/ops/metrics.js'
import type { PlainHistogram } from '../../api/ops/plain-histogram.js'
import type { KeyMetrics } from '../../api/v2/key-metrics.js'

/** Feeds etcd's HTTP metrics of v2 key requests. Counts are plain numbers until a scrape. */
export function v2RequestMetrics(metrics: Metrics): KeyMetrics {
  const received = new Map<string, number>()
  const durations = new Map<string, PlainHistogram>()
  let waitCount = 0
  metrics.countRequests('v2', () => [...received.values()].reduce((sum, one) => sum + one, 0))
  metrics.onScrape(() => {
    metrics.set('etcd_debugging_store_watch_requests_total', waitCount)
    for (const [method, count] of received) {
      metrics.set('etcd_http_received_total', count, { method })
    }
  })
  return {
    received: (method) => void received.set(method, (received.get(method) ?? 0) + 1),
    completed: (method, tookMs) => {
      let histogram = durations.get(method)
      if (histogram === undefined) {
        histogram = metrics.plainHistogram('etcd_http_successful_duration_seconds', { method })
        durations.set(method, histogram)
      }
      histogram.observe(tookMs / 1000)
    },
    failed: (method, code) => metrics.add('etcd_http_failed_total', 1, { method, code }),
    waited: () => {
      waitCount++
    },
  }
}

type Counts = Readonly<Record<string, number>>

/** The write actions that etcd counts, mapped to their names in the v2 store's statistics. */
const WRITES = {
  create: 'create',
  set: 'sets',
  update: 'update',
  delete: 'delete',
  compareAndSwap: 'compareAndSwap',
  compareAndDelete: 'compareAndDelete',
} as const

/** Exports the totals of one action. As in etcd, an action that never occurred has no series. */
function writeAction(
  metrics: Metrics,
  kind: 'reads' | 'writes',
  action: string,
  outcome: { readonly successes: number; readonly failures: number },
): void {
  const { successes, failures } = outcome
  const total = successes + failures
  if (total > 0) metrics.set(`etcd_debugging_store_${kind}_total`, total, { action })
  if (failures > 0) metrics.set(`etcd_debugging_store_${kind}_failed_total`, failures, { action })
}

/** Updates the metrics of the v2 store. Its counters survive a restart. */
export function writeV2Metrics(metrics: Metrics, statisticsJson: string): void {
  const counts = JSON.parse(statisticsJson) as Counts
  const outcomeOf = (name: string): { successes: number; failures: number } => ({
    successes: counts[`${name}Success`] ?? 0,
    failures: counts[`${name}Fail`] ?? 0,
  })
  writeAction(metrics, 'reads', 'get', outcomeOf('gets'))
  for (const [action, name] of Object.entries(WRITES)) {
    writeAction(metrics, 'writes', action, outcomeOf(name))
  }
  metrics.set('etcd_debugging_store_expires_total', counts.expireCount ?? 0)
  metrics.set('etcd_debugging_store_watchers', counts.watchers ?? 0)
}
