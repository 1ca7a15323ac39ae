import { clearBufferPool } from '../../base/bytes/buffer-pool.js'
import { releaseOutputBuffers } from '../../net/http2/framing/sender.js'
import type { Clock } from '../../ports/clock.js'
import type { HeapGrowthTuner } from '../../runtime/heap-growth.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import { IdleDetector } from './idle-detector.js'
import type { ProcessMemoryMonitor } from './process-memory-monitor.js'

const SAMPLE_INTERVAL_MS = 1000

interface IdleReleaseOptions {
  /** Absent in a client thread, where only the CPU time of the process shows a load. */
  readonly member?: {
    readonly appliedBytes: number
    readonly appliedIndex: number
    dropCaches(): void
  }
  readonly memory: Pick<ProcessMemoryMonitor, 'collectAfterLoad' | 'isMemoryUseHigh'> | undefined
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Pick<ServerTimers, 'every'>
  /**
   * Undefined if the memory limit is too small for extra garbage, or runtime tuning is disabled.
   */
  readonly heapRoom?: Pick<HeapGrowthTuner, 'setWorking'> | undefined
}

/**
 * Releases memory to the system when a load has ended while memory use is high. Otherwise, that is
 * not worth a pause of 100 ms or more, because a member with a light load counts as idle too.
 */
export function releaseMemoryWhenIdle({
  member,
  memory,
  clock,
  timers,
  heapRoom,
}: IdleReleaseOptions): void {
  const detector = new IdleDetector()
  let lastMs = clock.monotonicMs()
  let lastUsed = process.cpuUsage()
  let lastIndex = member?.appliedIndex ?? 0
  let lastBytes = member?.appliedBytes ?? 0
  timers.every(SAMPLE_INTERVAL_MS, () => {
    const nowMs = clock.monotonicMs()
    const used = process.cpuUsage()
    const usedMs = (used.user - lastUsed.user + used.system - lastUsed.system) / 1000
    const sinceMs = nowMs - lastMs
    const entryCount = (member?.appliedIndex ?? 0) - lastIndex
    const entryBytes = (member?.appliedBytes ?? 0) - lastBytes
    lastIndex += entryCount
    lastBytes += entryBytes
    lastMs = nowMs
    lastUsed = used
    const begun = detector.sample({ usedMs, entryCount, entryBytes, sinceMs })
    heapRoom?.setWorking(detector.isWorking)
    if (begun === undefined || memory?.isMemoryUseHigh !== true) return
    if (begun === 'idle') {
      member?.dropCaches()
      releaseOutputBuffers()
      clearBufferPool()
    }
    memory.collectAfterLoad(begun)
  })
}
