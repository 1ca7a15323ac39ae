import { oldGenerationBytesMax } from '../../runtime/old-generation.js'
import { isRuntimeTuningEnabled } from '../../runtime/tuning.js'
import { canCollectHeap, collectAllGarbage } from './headroom-collector.js'
import type { MemoryGuard } from './memory-guard.js'

/** Large, because programs may rely on the open v2 API. It applies while memory is ample. */
const QUOTA_SHARE_MAX = 1 / 3
const QUOTA_SHARE_MIN = 1 / 64
/** With its garbage and snapshots, v2 data that is rewritten takes this multiple of its size. */
const V2_MEMORY_FACTOR = 4
/** Near the limit, garbage is collected after anonymous v2 writes of this fraction of the limit. */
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
   * The quota of anonymous v2 writes while v3 authentication is enabled. Memory use includes
   * garbage, so it only decides about a surplus: the guaranteed quota depends on live data alone.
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

  /** Records a write within that quota. Near the limit, collects the garbage of such writes. */
  recordWrite(bytes: number): void {
    this.#writtenBytes += bytes
    const isDue = this.#writtenBytes > this.#guard.limitBytes * COLLECTED_SHARE
    if (!isDue || !this.#guard.isMemoryUseHigh || !canCollectHeap()) return
    this.#writtenBytes = 0
    collectAllGarbage()
  }
}
