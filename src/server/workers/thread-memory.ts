import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { eventLoopScheduler, systemClock } from '../../platform/system.js'
import { ServerTimers } from '../lifecycle/server-timers.js'
import { releaseMemoryWhenIdle } from '../memory/idle-release.js'
import { startMemoryMonitor } from '../memory/start-monitor.js'

/**
 * Frees a client thread's garbage and buffer pools by the rules of the main thread, which reports a
 * shortage and rejects the writes. `configuredBytes` is `--memory-limit`.
 */
export function watchThreadMemory(configuredBytes: number, budget: MemoryBudget): void {
  const timers = new ServerTimers(eventLoopScheduler)
  const memory = startMemoryMonitor({ configuredBytes, budget, timers, isAlone: true })
  releaseMemoryWhenIdle({ memory, clock: systemClock, timers })
}
