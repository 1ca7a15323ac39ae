import { getHeapStatistics } from 'node:v8'
import { clearBufferPool } from '../../base/bytes/buffer-pool.js'
import { releaseOutputBuffers } from '../../net/http2/framing/sender.js'
import type { Clock } from '../../ports/clock.js'
import { collectGarbage } from '../../runtime/garbage-collection.js'
import type { HeapGrowthTuner } from '../../runtime/heap-growth.js'
import type { ServerTimers } from '../lifecycle/server-timers.js'
import { IdleDetector } from './idle-detector.js'
import type { MemoryGuard } from './memory-guard.js'

const SAMPLE_INTERVAL_MS = 1000
/**
 * A larger heap gets only a minor collection: compacting 25 MB pauses the member for 60 ms, and a
 * request may arrive meanwhile.
 */
const COMPACTED_BYTES_MAX = 64 * 1024 ** 2

interface IdleReleaseOptions {
  readonly member: {
    readonly appliedBytes: number
    readonly appliedIndex: number
    dropCaches(): void
  }
  readonly memory: Pick<MemoryGuard, 'isMemoryUseHigh'> | undefined
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Pick<ServerTimers, 'every'>
  /**
   * Undefined if the memory limit is too small for extra garbage, or runtime tuning is disabled.
   */
  readonly heapRoom: Pick<HeapGrowthTuner, 'setWorking'> | undefined
}

/**
 * Releases memory to the system when a load has ended near the memory limit. Elsewhere, that is not
 * worth a pause of 100 ms or more, because a member with a light load counts as idle too.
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
  let lastIndex = member.appliedIndex
  let lastBytes = member.appliedBytes
  timers.every(SAMPLE_INTERVAL_MS, () => {
    const nowMs = clock.monotonicMs()
    const used = process.cpuUsage()
    const usedMs = (used.user - lastUsed.user + used.system - lastUsed.system) / 1000
    const sinceMs = nowMs - lastMs
    const entryCount = member.appliedIndex - lastIndex
    const entryBytes = member.appliedBytes - lastBytes
    lastIndex += entryCount
    lastBytes += entryBytes
    lastMs = nowMs
    lastUsed = used
    const begun = detector.sample({ usedMs, entryCount, entryBytes, sinceMs })
    heapRoom?.setWorking(detector.isWorking)
    if (memory?.isMemoryUseHigh !== true) return
    // V8 shrinks the young generation if little was allocated since the last collection.
    if (begun === 'pause') collectGarbage('minor')
    if (begun !== 'rest') return
    member.dropCaches()
    releaseOutputBuffers()
    clearBufferPool()
    const { used_heap_size: heapBytes } = getHeapStatistics()
    collectGarbage(heapBytes < COMPACTED_BYTES_MAX ? 'compact' : 'minor')
  })
}
