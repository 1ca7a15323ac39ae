import type { MemoryMonitor } from '../../ports/memory.js'

/** History is compacted above this fraction of the memory use at which writes are rejected. */
const START_SHARE = 0.85
/**
 * Garbage alone raises the memory use from `START_SHARE` to this fraction. Only a higher memory use
 * calls for a history that is smaller than before.
 */
const SHRINK_SHARE = 0.95
/** Each further rise of the memory use by this fraction shrinks the history again. */
const RISE_SHARE = 0.03
/** While writes are rejected, a compaction gets this long to lower the memory use, ms. */
const SETTLE_MS = 2000

/** The part of the memory monitor that decides about compactions. */
export type MemoryUsage = Pick<MemoryMonitor, 'isShortOfMemory' | 'usedBytes' | 'usedShare'>

/**
 * Decides when the memory use calls for a compaction. A high memory use alone does not: the key
 * index reuses the memory that a compaction frees, so the process hardly shrinks, and the member
 * would continue until it had discarded all history. Instead, the key index is held at the size
 * that it had when the memory use passed `START_SHARE`. The key index must become smaller than that
 * size only if the memory use passes `SHRINK_SHARE`.
 */
export class MemoryDemand {
  /** The number of revisions for which the key index is known to have enough memory. */
  #revisionCountMax: number
  /** The `usedShare` from which the key index must shrink below `#revisionCountMax` revisions. */
  #shrinkShare = SHRINK_SHARE
  #compactedMs = Number.NEGATIVE_INFINITY

  constructor(revisionCount: number) {
    this.#revisionCountMax = revisionCount
  }

  /** Records the present memory use and index size, and returns whether to compact. */
  check(memory: MemoryUsage, revisionCount: number, nowMs: number): boolean {
    if (memory.isShortOfMemory) return nowMs - this.#compactedMs >= SETTLE_MS
    const hasGrown = revisionCount >= this.#revisionCountMax
    if (memory.usedShare > START_SHARE) return hasGrown || memory.usedShare >= this.#shrinkShare
    if (hasGrown) {
      this.#revisionCountMax = revisionCount
      this.#shrinkShare = SHRINK_SHARE
    }
    return false
  }

  /** Records the memory use and index size at which a compaction was proposed to free memory. */
  onCompaction(memory: MemoryUsage, revisionCount: number, nowMs: number): void {
    this.#revisionCountMax = Math.min(this.#revisionCountMax, revisionCount)
    this.#shrinkShare = Math.max(this.#shrinkShare, memory.usedShare + RISE_SHARE)
    this.#compactedMs = nowMs
  }
}
