import { anonymousBytes } from '../../platform/process/memory-use.js'
import { collectGarbage } from '../../runtime/garbage-collection.js'
import { oldGenerationBytes } from '../../runtime/old-generation.js'
import { isRuntimeTuningEnabled } from '../../runtime/tuning.js'

/** A forced major collection of a larger heap could pause the member for an election timeout. */
const COLLECTED_HEAP_BYTES_MAX = 512 * 1024 ** 2
/**
 * Within the headroom, garbage may take this fraction of the memory that the last collection left
 * free.
 */
const COLLECTED_GROWTH_SHARE = 1 / 4
/** A request body above this fraction of the limit may not fit into the headroom once parsed. */
const LARGE_BODY_SHARE = 1 / 64
/** Parsing a body allocates this multiple of its size: as a string, encoded and decoded. */
const PARSED_BODY_FACTOR = 4

/** Whether a major collection may be forced: tuning is enabled, and the pause would be short. */
export const canCollectHeap = (): boolean =>
  isRuntimeTuningEnabled() && oldGenerationBytes() <= COLLECTED_HEAP_BYTES_MAX

/** Collects all garbage, including the memory of buffers. It pauses the member. */
export function collectAllGarbage(): void {
  collectGarbage('major')
  // Background threads free the buffers, and the next collection waits for them.
  collectGarbage('minor')
}

/** The part of `MemoryGuard` that the collector uses. */
interface Guard {
  readonly limitBytes: number
  readonly pressureBytes: number
  readonly isTiny: boolean
  allowMajorCollection(): void
}

/** Forces garbage collections between two samples, so that garbage cannot fill the headroom. */
export class HeadroomCollector {
  readonly #guard: Guard
  /** The lowest memory use since `protectHeadroom` last collected all garbage. */
  #lowestBytes = 0

  constructor(guard: Guard) {
    this.#guard = guard
  }

  /** Collects all garbage if an allocation of `bytes` could otherwise reach the headroom. */
  collectBeforeAllocating(bytes: number): void {
    // The allocation soon becomes garbage that only a major collection frees.
    this.#guard.allowMajorCollection()
    // The factor 2 allows for the garbage that filling the allocation creates.
    if (anonymousBytes() + 2 * bytes <= this.#guard.pressureBytes || !canCollectHeap()) return
    collectAllGarbage()
  }

  /** Collects garbage before a large request body is parsed: no sample can interrupt the parser. */
  collectBeforeParsing(bytes: number): void {
    // Larger limits have enough headroom.
    if (this.#guard.isTiny && bytes > this.#guard.limitBytes * LARGE_BODY_SHARE)
      this.collectBeforeAllocating(bytes * PARSED_BODY_FACTOR)
  }

  /**
   * Collects garbage before the garbage fills the headroom. Call this method often while memory use
   * is high: deletions and compactions create garbage without traffic, and faster than the guard
   * takes samples.
   */
  protectHeadroom(): void {
    if (!this.#isHeadroomShrinking()) return
    collectGarbage('minor')
    if (!this.#isHeadroomShrinking() || !canCollectHeap()) return
    collectAllGarbage()
    this.#lowestBytes = anonymousBytes()
  }

  #isHeadroomShrinking(): boolean {
    const bytes = anonymousBytes()
    this.#lowestBytes = Math.min(this.#lowestBytes, bytes)
    // If the process is above its limit and still runs, nothing enforces the limit.
    if (bytes <= this.#guard.pressureBytes || bytes > this.#guard.limitBytes) return false
    const freeBytes = this.#guard.limitBytes - this.#lowestBytes
    return bytes > this.#lowestBytes + freeBytes * COLLECTED_GROWTH_SHARE
  }
}
