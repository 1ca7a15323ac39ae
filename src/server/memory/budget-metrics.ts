import type { Metrics } from '../../api/ops/metrics.js'
import { MEMORY_USES, type MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { Log } from '../../ports/log.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'

const CHECK_INTERVAL_MS = 1000
/** Minimum number of checks between two warnings about the same use. */
const CHECKS_BETWEEN_WARNINGS = 60

/** Publishes a shortage, the budget's size, and each use's reservations and rejections. */
export function feedBudgetMetrics(metrics: Metrics, budget: MemoryBudget): void {
  metrics.onScrape(() => {
    metrics.set('etcd_server_memory_pressure', budget.isShortOfMemory ? 1 : 0)
    metrics.set('etcd_server_memory_budget_bytes', budget.bytesMax)
    for (const use of MEMORY_USES) {
      metrics.set('etcd_server_memory_reserved_bytes', budget.bytesOf(use), { use })
      metrics.set('etcd_server_memory_rejections_total', budget.rejectionsOf(use), { use })
    }
  })
}

/** Logs the rejections of all threads, at most once a minute for each use. */
export function warnOfRejections(
  budget: MemoryBudget,
  log: Log,
  timers: Pick<ServerTimers, 'every'>,
): void {
  const states = MEMORY_USES.map((use) => ({ use, reported: 0, quietChecks: 0 }))
  timers.every(CHECK_INTERVAL_MS, () => {
    for (const state of states) {
      const { use } = state
      const rejections = budget.rejectionsOf(use) - state.reported
      if (--state.quietChecks > 0 || rejections === 0) continue
      state.reported += rejections
      state.quietChecks = CHECKS_BETWEEN_WARNINGS
      log.warn('the memory budget is exhausted; rejecting requests', {
        use,
        rejections,
        'reserved-bytes': budget.bytesOf(use),
        'budget-bytes': budget.bytesMax,
      })
    }
  })
}
