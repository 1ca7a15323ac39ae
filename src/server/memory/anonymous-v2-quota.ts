import { oldGenerationBytesMax } from '../../runtime/old-generation.js'
import { isRuntimeTuningEnabled } from '../../runtime/tuning.js'
import { canCollectHeap, collectAllGarbage } from './headroom-collector.js'
import type { MemoryGuard } from './memory-guard.js'

/**
 * The quota as a fraction of the memory limit, unless memory use is high. The fraction is large,
 * because programs may rely on the open v2 API.
 */
const QUOTA_SHARE_MAX = 1 / 3
const QUOTA_SHARE_MIN = 1 / 64
/** With its garbage and snapshots, v2 data that is rewritten takes this multiple of its size. */
const V2_MEMORY_FACTOR = 4
/**
 * While memory use is high, garbage is collected each time anonymous v2 writes add up to this
 * fraction of the limit.
 */
const COLLECTED_SHARE = 1 / 8
/** The memory of one v3 revision under load: its part of the key index, caches and garbage. */
const REVISION_BYTES = 1000

/** Limits the memory of anonymous v2 writes while v3 authentication is enabled. */
export class AnonymousV2Quota {
  readonly #guard: MemoryGuard
  readonly #heapBytesMax = oldGenerationBytesMax()
  #writtenBytes = 0

  constructor(guard: MemoryGuard) {
    this.#guard = guard
  }

  /**
   * The quota, bytes, for an MVCC store with `revisionCount` revisions. The memory use includes
   * garbage, so it only decides whether the quota is larger than the guaranteed quota, which
   * depends on live data alone.
   */
  bytesMax(revisionCount: number): number {
    const limitBytes = Math.min(this.#guard.limitBytes, this.#heapBytesMax)
    const sharedBytes = limitBytes * QUOTA_SHARE_MAX
    if (!this.#guard.isMemoryUseHigh) return sharedBytes
    const guaranteedBytes = (sharedBytes - revisionCount * REVISION_BYTES) / V2_MEMORY_FACTOR
    // With a tiny limit or without forced collections, the garbage would block v3 writes.
    const usableBytes = isRuntimeTuningEnabled() && !this.#guard.isTiny ? guaranteedBytes : 0
    return Math.max(usableBytes, limitBytes * QUOTA_SHARE_MIN)
  }

  /**
   * Records a write within the quota. While memory use is high, collects the garbage of such
   * writes.
   */
  recordWrite(bytes: number): void {
    this.#writtenBytes += bytes
    const isDue = this.#writtenBytes > this.#guard.limitBytes * COLLECTED_SHARE
    if (!isDue || !this.#guard.isMemoryUseHigh || !canCollectHeap()) return
    this.#writtenBytes = 0
    collectAllGarbage()
  }
}
