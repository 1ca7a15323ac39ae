import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { eventLoopScheduler, systemClock } from '../../platform/system.js'
import type { Log } from '../../ports/log.js'
import { ServerTimers } from '../lifecycle/server-timers.js'
import { HeadroomCollector } from '../memory/headroom-collector.js'
import { releaseMemoryWhenIdle } from '../memory/idle-release.js'
import { MemoryGuard } from '../memory/memory-guard.js'
import { memoryLimit } from '../memory/memory-limit.js'

/** Interval at which memory use is sampled, ms. */
const MEMORY_SAMPLE_MS = 250
/** Interval at which the container's limit is read, because it can change in place, ms. */
const LIMIT_CHECK_MS = 1000

const ignore = (): void => undefined
/** The main thread logs a shortage of memory, and rejects the writes. */
const NO_LOG: Log = {
  isDebugEnabled: false,
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
}
/** A client thread applies no entries, so only the CPU time of the process shows a load. */
const NO_MEMBER = { appliedBytes: 0, appliedIndex: 0, dropCaches: ignore }

/**
 * Frees a client thread's garbage and buffer pools by the rules of the main thread. They count
 * toward the memory limit, but each thread can only collect its own heap. `configuredBytes` is
 * `--memory-limit`.
 */
export function watchThreadMemory(configuredBytes: number, budget: MemoryBudget): void {
  const timers = new ServerTimers(eventLoopScheduler)
  const guard = new MemoryGuard(memoryLimit(configuredBytes), NO_LOG)
  const collector = new HeadroomCollector(guard)
  budget.onGarbage = (bytes) => guard.recordTraffic(bytes)
  timers.every(LIMIT_CHECK_MS, () => guard.setLimit(memoryLimit(configuredBytes)))
  timers.every(MEMORY_SAMPLE_MS, () => {
    guard.sample()
    if (guard.isMemoryUseHigh) collector.protectHeadroom()
  })
  const options = { member: NO_MEMBER, memory: guard, clock: systemClock, timers }
  releaseMemoryWhenIdle({ ...options, heapRoom: undefined })
}
