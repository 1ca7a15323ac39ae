/** History is compacted above this fraction of the memory use at which writes are rejected. */
const START_SHARE = 0.85
/** Garbage alone takes the use this far above that, so only a higher use shrinks the history. */
const SHRINK_SHARE = 0.95
/** Each further rise by this fraction shrinks it again. */
const RISE_SHARE = 0.03
/** While writes are rejected, a compaction gets this long to lower the memory use, ms. */
const SETTLE_MS = 2000

/** The memory use of the whole process, including garbage, clients and an embedding host. */
export interface MemoryUsage {
  /** The use as a fraction of the use at which writes are rejected. */
  readonly usedShare: number
  /** Whether writes are rejected. */
  readonly isShortOfMemory: boolean
  /** The size of the process. Called only while `usedShare` is high. */
  usedBytes(): number
}

/**
 * Decides when the memory use calls for a compaction. A high use alone does not: the key index
 * reuses what a compaction frees, so the process hardly shrinks, and the member would go on to
 * discard all history. Instead, the index is held at the size that it had when memory became short,
 * and below that only if the use comes close to the rejection of writes.
 */
export class MemoryDemand {
  /** The number of revisions for which the index is known to have memory. */
  #revisionCountMax: number
  /** The use from which the index must become smaller than that. */
  #shrinkShare = SHRINK_SHARE
  #compactedMs = Number.NEGATIVE_INFINITY

  constructor(revisionCount: number) {
    this.#revisionCountMax = revisionCount
  }

  /** Records the present state, and returns whether it calls for a compaction. */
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

  /** A compaction for lack of memory was proposed in this state. */
  onCompaction(memory: MemoryUsage, revisionCount: number, nowMs: number): void {
    this.#revisionCountMax = Math.min(this.#revisionCountMax, revisionCount)
    this.#shrinkShare = Math.max(this.#shrinkShare, memory.usedShare + RISE_SHARE)
    this.#compactedMs = nowMs
  }
}
