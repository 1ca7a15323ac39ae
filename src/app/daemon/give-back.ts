import { getHeapStatistics } from 'node:v8'
import { forgetSpareParts } from '../../base/lent-parts.js'
import { forgetOutputBuffers } from '../../net/http2/sender.js'
import { collectGarbage } from '../../platform/garbage.js'
import type { Clock } from '../../ports/clock.js'
import type { HeapRoom } from './heap-room.js'
import type { OwnTimers } from './own-timers.js'
import { RestAfterWork } from './rest-after-work.js'

/** Between two looks whether the member is at rest, ms. */
const LOOK_MS = 1000
/**
 * A larger heap is not collected as a whole: one of 25 MB holds the member up for 60 ms, and a
 * request may come meanwhile.
 */
const COMPACTED_BYTES_MAX = 64 * 1024 ** 2

/** Keeps an Immediate alive, and so the optimized code that uses them (tools/kept-shapes.mjs). */
const shapes: { immediate?: NodeJS.Immediate } = {}

export interface GiveBackOptions {
  readonly member: { readonly appliedIndex: number; forgetCached(): void }
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Pick<OwnTimers, 'every'>
  /** Undefined = memory is too small for more garbage than usual. */
  readonly heapRoom: Pick<HeapRoom, 'setWorking'> | undefined
}

/** Returns memory to the system when a member rests after its start or after a load. */
export function giveBackAtRest({ member, clock, timers, heapRoom }: GiveBackOptions): void {
  const rest = new RestAfterWork()
  let lastMs = clock.monotonicMs()
  let lastUsed = process.cpuUsage()
  let lastIndex = member.appliedIndex
  timers.every(LOOK_MS, () => {
    const nowMs = clock.monotonicMs()
    const used = process.cpuUsage()
    const usedMs = (used.user - lastUsed.user + used.system - lastUsed.system) / 1000
    const sinceMs = nowMs - lastMs
    const entryCount = member.appliedIndex - lastIndex
    lastIndex += entryCount
    lastMs = nowMs
    lastUsed = used
    const begun = rest.look({ usedMs, entryCount, sinceMs })
    heapRoom?.setWorking(rest.isWorking)
    // V8 makes its room for new objects smaller where few were made since the last collection.
    if (begun === 'pause') collectGarbage('minor')
    if (begun !== 'rest') return
    member.forgetCached()
    forgetOutputBuffers()
    forgetSpareParts()
    shapes.immediate ??= setImmediate(() => undefined)
    const { used_heap_size: heapBytes } = getHeapStatistics()
    collectGarbage(heapBytes < COMPACTED_BYTES_MAX ? 'compact' : 'minor')
  })
}
