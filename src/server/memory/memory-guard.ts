import { anonymousBytes } from '../../platform/process/memory-use.js'
import type { Log } from '../../ports/log.js'
import { collectGarbage } from '../../runtime/garbage-collection.js'
import { oldGenerationBytes, oldGenerationBytesMax } from '../../runtime/old-generation.js'
import { canCollectHeap } from './headroom-collector.js'
import { ENOUGH_BYTES, pressureBytes, TINY_BYTES } from './memory-limit.js'

/**
 * Writes are accepted again when the memory use is this fraction of the limit below
 * `pressureBytes`.
 */
const HYSTERESIS_SHARE = 0.05
/**
 * Fractions of V8's old generation. Writes that add data are rejected above the first fraction,
 * until the heap use falls below the second fraction. Above 80%, V8 aborts if collections take most
 * of the time, and deleting keys needs memory too.
 */
const HEAP_PRESSURE_SHARE = 0.75
const HEAP_RELIEVED_SHARE = 0.7
/**
 * Replaces both fractions if no collection can be forced, because V8 lets garbage fill half of the
 * free space.
 */
const UNCOLLECTED_HEAP_SHARE = 0.9
/** Above this fraction of the limit, minor collections are forced. */
const FORCED_GC_SHARE = 0.5
/**
 * Above this fraction of `pressureBytes`, memory use is high: releasing memory is worth a pause.
 */
const HIGH_USE_SHARE = 0.8
/** Memory is sampled immediately after traffic of this fraction of the limit. */
const SAMPLE_TRAFFIC_SHARE = 1 / 128
/**
 * A request briefly needs this multiple of its size: copies as received, in its Raft entry, in the
 * WAL and in the backend, plus similar requests in flight. Large requests are therefore rejected
 * first.
 */
const REQUEST_MEMORY_FACTOR = 24
/** Minimum number of samples between two major collections, which pause the member. */
const SAMPLES_BETWEEN_MAJOR = 40
const HEAP_HINT = 'delete and compact keys, or raise --max-old-space-size in NODE_OPTIONS'

/**
 * Samples memory use, and distinguishes two states. Memory use is *high* when releasing memory is
 * worth a pause. Closer to the memory limit or to V8's heap limit, the member is *short of memory*:
 * it rejects writes that add data, and keeps running.
 */
export class MemoryGuard {
  #limitBytes = Number.POSITIVE_INFINITY
  #sampleTrafficBytes = 0
  #pressureBytes = Number.POSITIVE_INFINITY
  readonly #log: Log
  readonly #heapBytesMax = oldGenerationBytesMax()
  #isShortOfMemory = false
  #isHeapFull = false
  #trafficBytes = 0
  #lastBytes = 0
  #lastHeapBytes = 0
  #samplesSinceMajor = SAMPLES_BETWEEN_MAJOR

  constructor(limitBytes: number | undefined, log: Log) {
    this.#log = log
    this.setLimit(limitBytes)
  }

  /** Sets the memory limit for the next sample. Undefined means that only the heap is limited. */
  setLimit(limitBytes: number | undefined): void {
    this.#limitBytes = limitBytes ?? Number.POSITIVE_INFINITY
    this.#sampleTrafficBytes = (limitBytes ?? this.#heapBytesMax) * SAMPLE_TRAFFIC_SHARE
    this.#pressureBytes = limitBytes === undefined ? this.#limitBytes : pressureBytes(limitBytes)
  }

  /** Infinite if only the heap is limited. */
  get limitBytes(): number {
    return this.#limitBytes
  }

  /** The memory use above which the member is short of memory. Infinite without a limit. */
  get pressureBytes(): number {
    return this.#pressureBytes
  }

  /** Whether the limit is too small to trade memory for fewer garbage collections. */
  get isSmall(): boolean {
    return this.#limitBytes < ENOUGH_BYTES
  }

  /** Whether the limit is so small that V8 must save memory at the cost of CPU time. */
  get isTiny(): boolean {
    return this.#limitBytes < TINY_BYTES
  }

  /** Whether the member is short of memory, or soon may be. */
  get isMemoryUseHigh(): boolean {
    return this.#isShortOfMemory || this.#lastBytes > this.#pressureBytes * HIGH_USE_SHARE
  }

  /**
   * The memory use at the last sample, as a fraction of the use at which writes are rejected. It is
   * the higher of two fractions, for the process and for V8's old generation, and includes garbage.
   */
  get usedShare(): number {
    const heapShare = this.#lastHeapBytes / (this.#heapBytesMax * HEAP_PRESSURE_SHARE)
    return Math.max(this.#lastBytes / this.#pressureBytes, heapShare)
  }

  /** Whether the member rejects all writes that add data. */
  get isShortOfMemory(): boolean {
    return this.#isShortOfMemory
  }

  /**
   * Records bytes received or sent. Enough traffic triggers a sample, which may collect garbage.
   */
  recordTraffic(bytes: number): void {
    this.#trafficBytes += bytes
    if (this.#trafficBytes > this.#sampleTrafficBytes) this.sample()
  }

  /** Whether a request that adds `bytes` must be rejected. */
  shouldReject(bytes: number): boolean {
    this.recordTraffic(bytes)
    const neededBytes = this.#lastBytes + bytes * REQUEST_MEMORY_FACTOR
    return this.#isShortOfMemory || neededBytes > this.#pressureBytes
  }

  /** Lets the next sample force a major collection, however recent the last collection is. */
  allowMajorCollection(): void {
    this.#samplesSinceMajor = SAMPLES_BETWEEN_MAJOR
  }

  /** Measures the memory use, and logs when a shortage of memory begins or ends. */
  sample(): void {
    this.#trafficBytes = 0
    this.#samplesSinceMajor++
    const isLimited = Number.isFinite(this.#limitBytes)
    const usedBytes = isLimited ? this.#usedBytes() : 0
    this.#lastBytes = usedBytes
    this.#isHeapFull = this.#checkHeap()
    this.#lastHeapBytes = oldGenerationBytes()
    const hysteresisBytes =
      this.#isShortOfMemory && isLimited ? this.#limitBytes * HYSTERESIS_SHARE : 0
    const isShortOfMemory = usedBytes > this.#pressureBytes - hysteresisBytes || this.#isHeapFull
    if (isShortOfMemory === this.#isShortOfMemory) return
    this.#isShortOfMemory = isShortOfMemory
    const fields = {
      ...(isLimited && { 'used-bytes': usedBytes, 'limit-bytes': this.#limitBytes }),
      'heap-bytes': this.#lastHeapBytes,
      'heap-limit-bytes': this.#heapBytesMax,
      ...(this.#isHeapFull && { hint: HEAP_HINT }),
    }
    if (isShortOfMemory)
      this.#log.warn('memory use is near the limit; rejecting writes that add data', fields)
    else this.#log.info('memory use has dropped; accepting all requests again', fields)
  }

  /** Whether the old generation is nearly full. Garbage alone does not start the rejections. */
  #checkHeap(): boolean {
    const exceeds = (share: number): boolean => oldGenerationBytes() > this.#heapBytesMax * share
    if (!exceeds(this.#isHeapFull ? HEAP_RELIEVED_SHARE : HEAP_PRESSURE_SHARE)) return false
    if (!canCollectHeap()) return exceeds(UNCOLLECTED_HEAP_SHARE)
    if (this.#isHeapFull && this.#samplesSinceMajor < SAMPLES_BETWEEN_MAJOR) return true
    this.#samplesSinceMajor = 0
    collectGarbage('major')
    return exceeds(HEAP_RELIEVED_SHARE)
  }

  /** The memory in use, bytes. Above `FORCED_GC_SHARE`, garbage is collected before measuring. */
  #usedBytes(): number {
    const bytes = anonymousBytes()
    if (bytes < this.#limitBytes * FORCED_GC_SHARE) return bytes
    collectGarbage('minor')
    const leftBytes = anonymousBytes()
    const hasHeadroom = leftBytes <= this.#pressureBytes
    if (hasHeadroom || this.#samplesSinceMajor < SAMPLES_BETWEEN_MAJOR || !canCollectHeap())
      return leftBytes
    this.#samplesSinceMajor = 0
    collectGarbage('major')
    return anonymousBytes()
  }
}
