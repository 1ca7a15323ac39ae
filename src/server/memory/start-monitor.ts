import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import { memoryLimit } from './memory-limit.js'
import { ProcessMemoryMonitor, type ShortageListener } from './process-memory-monitor.js'

/** Interval at which memory use is sampled, ms. */
const MEMORY_SAMPLE_MS = 250
/** Interval at which the headroom is checked while memory use is high, ms. */
const HEADROOM_CHECK_MS = 25
/** Interval at which the container's limit is read, because it can change in place, ms. */
const LIMIT_CHECK_MS = 1000

interface MonitorOptions {
  /** `--memory-limit`; 0 = the container's limit. */
  readonly configuredBytes: number
  readonly budget: MemoryBudget
  readonly timers: Pick<ServerTimers, 'every' | 'later'>
  /** False in a program that embeds the member, which must not be paused for its own garbage. */
  readonly isAlone: boolean
  readonly onShortage?: ShortageListener
  readonly onLimitChange?: (previous: number | undefined, current: number | undefined) => void
}

/** Starts the memory monitor of one thread. Each thread can collect only its own heap. */
export function startMemoryMonitor(options: MonitorOptions): ProcessMemoryMonitor {
  const { configuredBytes, budget, timers, isAlone } = options
  let limitBytes = memoryLimit(configuredBytes)
  const monitor = new ProcessMemoryMonitor(limitBytes, options.onShortage)
  budget.onGarbage = (bytes) => monitor.recordTraffic(bytes)
  timers.every(LIMIT_CHECK_MS, () => {
    const previousBytes = limitBytes
    limitBytes = memoryLimit(configuredBytes)
    if (limitBytes === previousBytes) return
    monitor.setLimit(limitBytes)
    options.onLimitChange?.(previousBytes, limitBytes)
  })
  let isChecking = false
  const checkHeadroom = (): void => {
    isChecking = limitBytes !== undefined && monitor.isMemoryUseHigh
    if (!isChecking) return
    monitor.protectHeadroom()
    timers.later(HEADROOM_CHECK_MS, checkHeadroom)
  }
  timers.every(MEMORY_SAMPLE_MS, () => {
    monitor.sample()
    if (isAlone && !isChecking) checkHeadroom()
  })
  return monitor
}
