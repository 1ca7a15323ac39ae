import { anonymousBytes } from '../../platform/process/memory-use.js'
import type { MemoryMonitor } from '../../ports/memory.js'
import { collectGarbage } from '../../runtime/garbage-collection.js'
import { oldGenerationBytes, oldGenerationBytesMax } from '../../runtime/old-generation.js'
import { isRuntimeTuningEnabled } from '../../runtime/tuning.js'
import { ENOUGH_BYTES } from './memory-limit.js'
import {
  collectionFor,
  fitsAmply,
  isHeapFull,
  isProcessFull,
  isTooLarge,
  isUseHigh,
  type MemoryMeasurement,
  type Occasion,
  usedShareOf,
} from './memory-policy.js'

/** Memory is sampled immediately after traffic of this fraction of the limit. */
const SAMPLE_TRAFFIC_SHARE = 1 / 128
/** A major collection pauses the member. After one that frees little, this many samples pass. */
const SAMPLES_BETWEEN_MAJOR = 40
/**
 * What the deletion of a key takes until a compaction: 20 bytes for its tombstone in a `RowTable`,
 * and 12 in a `KeyList`. For short keys, the total exceeds the headroom.
 */
const KEY_DELETION_BYTES = 32

/** Called when a shortage of memory begins or ends. */
export type ShortageListener = (
  shortage: Readonly<{ isShortOfMemory: boolean; isHeapFull: boolean; use: MemoryMeasurement }>,
) => void

/**
 * Measures the process and this thread's heap, and follows the memory policy. No other class forces
 * a garbage collection to free memory.
 */
export class ProcessMemoryMonitor implements MemoryMonitor {
  readonly #onShortage: ShortageListener | undefined
  readonly #heapBytesMax = oldGenerationBytesMax()
  #limitBytes: number
  #sampled: MemoryMeasurement
  #isShortOfMemory = false
  #isHeapFull = false
  #socketBytes = 0
  #liveKeyCount = (): number => 0
  #trafficBytes = 0
  #samplesSinceMajor = SAMPLES_BETWEEN_MAJOR
  #lowestBytes = 0

  /** Without a limit, only the heap is limited. */
  constructor(limitBytes: number | undefined, onShortage?: ShortageListener) {
    this.#onShortage = onShortage
    this.#limitBytes = limitBytes ?? Number.POSITIVE_INFINITY
    this.#sampled = { ...this.#measure(), usedBytes: 0, heapBytes: 0 }
  }

  /** Sets the limit for the next sample. */
  setLimit(limitBytes: number | undefined): void {
    this.#limitBytes = limitBytes ?? Number.POSITIVE_INFINITY
  }

  /** Sets the size of the process's socket buffers, and samples if they start or end a shortage. */
  setSocketBytes(bytes: number): void {
    if (bytes === this.#socketBytes) return
    this.#socketBytes = bytes
    const wasShort = this.#isShortOfMemory
    if (!this.#isHeapFull && isProcessFull(this.#measure(), wasShort) !== wasShort) this.sample()
  }

  /** Keeps the memory free that deleting all keys would take, in addition to the headroom. */
  reserveForDeletion(liveKeyCount: () => number): void {
    this.#liveKeyCount = liveKeyCount
  }

  /** Whether the limit is too small to trade memory for fewer garbage collections. */
  get isSmall(): boolean {
    return this.#limitBytes < ENOUGH_BYTES
  }

  /** Whether the member is short of memory, or soon may be. */
  get isMemoryUseHigh(): boolean {
    return this.#isShortOfMemory || isUseHigh(this.#sampled)
  }

  get isShortOfMemory(): boolean {
    return this.#isShortOfMemory
  }

  get usedShare(): number {
    return usedShareOf(this.#sampled)
  }

  usedBytes(): number {
    return anonymousBytes()
  }

  shouldReject(bytes: number): boolean {
    this.recordTraffic(bytes)
    // Garbage alone must not reject a request.
    const mayCollect = !this.#isShortOfMemory && this.#samplesSinceMajor >= SAMPLES_BETWEEN_MAJOR
    if (mayCollect && isTooLarge(this.#sampled, bytes)) this.sample(bytes)
    return this.#isShortOfMemory || isTooLarge(this.#sampled, bytes)
  }

  beforeAllocating(bytes: number): void {
    // The allocation soon becomes garbage that only a major collection frees.
    this.#samplesSinceMajor = SAMPLES_BETWEEN_MAJOR
    this.#collect({ kind: 'allocation', bytes })
  }

  /** Records bytes received or sent. Enough traffic triggers a sample. */
  recordTraffic(bytes: number): void {
    this.#trafficBytes += bytes
    const limitBytes = Number.isFinite(this.#limitBytes) ? this.#limitBytes : this.#heapBytesMax
    if (this.#trafficBytes > limitBytes * SAMPLE_TRAFFIC_SHARE) this.sample()
  }

  /**
   * Measures the memory use, and decides whether the member is short of memory. It first collects
   * garbage that would cause a shortage, or reject a request of `requestBytes`.
   */
  sample(requestBytes = 0): void {
    this.#trafficBytes = 0
    const isMajorDue = ++this.#samplesSinceMajor >= SAMPLES_BETWEEN_MAJOR
    const { before, use, isMajor } = this.#collect({
      kind: 'sample',
      isMajorDue,
      isHeapFull: this.#isHeapFull,
      requestBytes,
    })
    if (isMajor && !fitsAmply(use, requestBytes)) this.#samplesSinceMajor = 0
    this.#sampled = use
    // A collection must reach the lower threshold, or the next sample would force another.
    this.#isHeapFull = isHeapFull(use, this.#isHeapFull || isHeapFull(before, false))
    const isShortOfMemory = this.#isHeapFull || isProcessFull(use, this.#isShortOfMemory)
    if (isShortOfMemory === this.#isShortOfMemory) return
    this.#isShortOfMemory = isShortOfMemory
    this.#onShortage?.({ isShortOfMemory, isHeapFull: this.#isHeapFull, use })
  }

  /**
   * Collects garbage before it fills the headroom. Call this often while memory use is high:
   * deletions and compactions create garbage without traffic, and faster than samples are taken.
   */
  protectHeadroom(): void {
    const { use, isMajor } = this.#collect({ kind: 'headroom', lowestBytes: this.#lowestBytes })
    this.#lowestBytes = isMajor ? use.usedBytes : Math.min(this.#lowestBytes, use.usedBytes)
  }

  /** Releases memory to the system after a load has ended. */
  collectAfterLoad(kind: 'pause' | 'idle'): void {
    this.#collect({ kind })
  }

  #collect(
    occasion: Occasion,
  ): Readonly<{ before: MemoryMeasurement; use: MemoryMeasurement; isMajor: boolean }> {
    const before = this.#measure()
    let use = before
    let isMajor = false
    for (const stage of ['young', 'whole'] as const) {
      const collection = collectionFor(occasion, stage, use)
      if (collection === undefined) continue
      collectGarbage(collection)
      isMajor = collection === 'major'
      // Background threads free the buffers, and the next collection waits for them.
      if (isMajor) collectGarbage('minor')
      use = this.#measure()
    }
    return { before, use, isMajor }
  }

  #measure(): MemoryMeasurement {
    const limitBytes = this.#limitBytes
    return {
      limitBytes,
      usedBytes: Number.isFinite(limitBytes) ? anonymousBytes() + this.#socketBytes : 0,
      reservedBytes: this.#liveKeyCount() * KEY_DELETION_BYTES,
      heapBytes: oldGenerationBytes(),
      heapBytesMax: this.#heapBytesMax,
      canForceCollections: isRuntimeTuningEnabled(),
    }
  }
}
