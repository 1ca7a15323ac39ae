import { getHeapStatistics } from 'node:v8'
import { forgetSpareParts } from '../../base/lent-parts.js'
import { forgetOutputBuffers } from '../../net/http2/sender.js'
import { collectGarbage } from '../../platform/garbage.js'
import type { Clock } from '../../ports/clock.js'
import type { HeapRoom } from './heap-room.js'
import type { OwnTimers } from './own-timers.js'
import { RestAfterWork } from './rest-after-work.js'

const SAMPLE_INTERVAL_MS = 1000
/**
 * A larger heap gets only a minor collection: compacting 25 MB pauses the member for 60 ms, and a
 * request may arrive meanwhile.
 */
const COMPACTED_BYTES_MAX = 64 * 1024 ** 2

export interface GiveBackOptions {
  readonly member: { readonly appliedIndex: number; forgetCached(): void }
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Pick<OwnTimers, 'every'>
  /**
   * Undefined if the memory limit is too small for extra garbage, or runtime tuning is disabled.
   */
  readonly heapRoom: Pick<HeapRoom, 'setWorking'> | undefined
}

/** Releases memory to the system when a member becomes idle after startup or after a load. */
export function giveBackAtRest({ member, clock, timers, heapRoom }: GiveBackOptions): void {
  const detector = new RestAfterWork()
  let lastMs = clock.monotonicMs()
  let lastUsed = process.cpuUsage()
  let lastIndex = member.appliedIndex
  timers.every(SAMPLE_INTERVAL_MS, () => {
    const nowMs = clock.monotonicMs()
    const used = process.cpuUsage()
    const usedMs = (used.user - lastUsed.user + used.system - lastUsed.system) / 1000
    const sinceMs = nowMs - lastMs
    const entryCount = member.appliedIndex - lastIndex
    lastIndex += entryCount
    lastMs = nowMs
    lastUsed = used
    const begun = detector.look({ usedMs, entryCount, sinceMs })
    heapRoom?.setWorking(detector.isWorking)
    // V8 shrinks the young generation if little was allocated since the last collection.
    if (begun === 'pause') collectGarbage('minor')
    if (begun !== 'rest') return
    member.forgetCached()
    forgetOutputBuffers()
    forgetSpareParts()
    const { used_heap_size: heapBytes } = getHeapStatistics()
    collectGarbage(heapBytes < COMPACTED_BYTES_MAX ? 'compact' : 'minor')
  })
}
