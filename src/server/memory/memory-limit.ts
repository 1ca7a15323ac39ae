import { totalmem } from 'node:os'
import { containerLimitBytes } from '../../platform/process/cgroup-limit.js'
import { anonymousBytes } from '../../platform/process/memory-use.js'
import type { Log } from '../../ports/log.js'
import { collectGarbage } from '../../runtime/garbage-collection.js'
import { oldGenerationBytes, oldGenerationBytesMax } from '../../runtime/old-generation.js'
import { isRuntimeTuningEnabled } from '../../runtime/tuning.js'

const MEBIBYTE = 1024 ** 2
/** From this limit upward, the default cache sizes apply. */
const ENOUGH_BYTES = 1024 * MEBIBYTE
/** Below this limit, the budget and what V8 retains by default do not both fit. */
const TINY_BYTES = 256 * MEBIBYTE
/** The anonymous memory of a member without data or clients. */
export const IDLE_PROCESS_BYTES = 48 * MEBIBYTE
/** The fraction of the remaining memory that the member may hold on behalf of its clients. */
const BUDGET_SHARE = 1 / 3
/** Watches and streams live on V8's heap, whose limit can be far below the machine's memory. */
const BUDGET_HEAP_SHARE = 3 / 4
const BUDGET_BYTES_MIN = 16 * MEBIBYTE
const RAFT_LOG_SHARE = 1 / 16
/** Large, because programs may rely on the open v2 API. It applies while memory is ample. */
const ANONYMOUS_V2_SHARE_MAX = 1 / 3
const ANONYMOUS_V2_SHARE_MIN = 1 / 64
/** With its garbage and snapshots, v2 data that is rewritten takes this multiple of its size. */
const V2_MEMORY_FACTOR = 4
/** Near the limit, garbage is collected after anonymous v2 writes of this fraction of the limit. */
const ANONYMOUS_V2_COLLECTED_SHARE = 1 / 8
/** The memory of one v3 revision under load: its part of the key index, caches and garbage. */
const REVISION_BYTES = 1000
/** The fraction of the limit that stays free of data. */
const HEADROOM_SHARE = 0.15
/**
 * A member that rejects writes still needs memory for reads, deletes, garbage and the kernel. Under
 * load that takes up to 20 MiB, even with a small limit.
 */
const HEADROOM_BYTES_MIN = 24 * MEBIBYTE
/** Caps that minimum, so that the smallest limits still leave memory for data. */
const HEADROOM_SHARE_MAX = 0.2
/** Writes are accepted again when use is this fraction of the limit below the threshold. */
const HYSTERESIS_SHARE = 0.05
/**
 * Fractions of V8's old generation: writes that add data are rejected above the first, until use
 * falls below the second. Above 80%, V8 aborts if collections take most of the time, and deleting
 * keys needs memory too.
 */
const HEAP_PRESSURE_SHARE = 0.75
const HEAP_RELIEVED_SHARE = 0.7
/** Replaces both if no collection can be forced: V8 lets garbage fill half of the free space. */
const UNCOLLECTED_HEAP_SHARE = 0.9
/** A forced major collection of a larger heap could pause the member for an election timeout. */
const COLLECTED_HEAP_BYTES_MAX = 512 * MEBIBYTE
/** Above this fraction of the limit, minor collections are forced. */
const FORCED_GC_SHARE = 0.5
/** From this share of `pressureBytes` on, releasing memory is worth a pause. */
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
/** In the headroom, garbage may take this fraction of what the last collection left free. */
const COLLECTED_GROWTH_SHARE = 1 / 4
/** A request body above this fraction of the limit may not fit into the headroom once parsed. */
const LARGE_BODY_SHARE = 1 / 64
/** Parsing a body allocates this multiple of its size: as a string, encoded and decoded. */
const PARSED_BODY_FACTOR = 4
const HEAP_HINT = 'delete and compact keys, or raise --max-old-space-size in NODE_OPTIONS'

/** The sizes of caches and buffers, bytes. */
export interface CacheSizes {
  /** For the backend's rows. */
  readonly backend: {
    readonly batchBytesMax: number
    readonly pendingBytesMax: number
    readonly cacheBytesMax: number
  }
  /** For LevelDB itself. */
  readonly engine: { readonly cacheBytes: number; readonly writeBufferBytes: number }
  /** The size of a WAL segment, which a repair reads whole. */
  readonly segmentBytes: number
}

/** The configured limit, or else the container's. Undefined if only physical memory limits it. */
export function memoryLimit(configuredBytes: number): number | undefined {
  if (configuredBytes > 0) return configuredBytes
  const bytes = containerLimitBytes()
  return bytes < totalmem() ? bytes : undefined
}

/** The size of the member's `MemoryBudget`. The remainder is for data, caches and garbage. */
export function budgetBytes(limitBytes: number | undefined): number {
  const availableBytes = (limitBytes ?? totalmem()) - IDLE_PROCESS_BYTES
  const heapBytes = oldGenerationBytesMax() * BUDGET_HEAP_SHARE
  return Math.max(BUDGET_BYTES_MIN, Math.floor(Math.min(availableBytes * BUDGET_SHARE, heapBytes)))
}

/** The memory use above which writes that add data are rejected. */
export function pressureBytes(limitBytes: number): number {
  const headroomBytesMin = Math.min(HEADROOM_BYTES_MIN, limitBytes * HEADROOM_SHARE_MAX)
  return limitBytes - Math.max(headroomBytesMin, limitBytes * HEADROOM_SHARE)
}

/** The payload limit of the in-memory Raft log, which keeps entries for slow followers. */
export const raftLogBytesMax = (limitBytes: number | undefined): number =>
  Math.max(MEBIBYTE, Math.floor((limitBytes ?? totalmem()) * RAFT_LOG_SHARE))

/** Scales the cache sizes down to a small limit; undefined means the defaults. */
export function cacheSizes(limitBytes: number | undefined): CacheSizes | undefined {
  if (limitBytes === undefined || limitBytes >= ENOUGH_BYTES) return undefined
  const share = (defaultMebibytes: number): number =>
    Math.max(MEBIBYTE, Math.floor((defaultMebibytes * MEBIBYTE * limitBytes) / ENOUGH_BYTES))
  return {
    backend: {
      batchBytesMax: share(8),
      pendingBytesMax: share(64),
      cacheBytesMax: share(32),
    },
    engine: { cacheBytes: share(16), writeBufferBytes: share(8) },
    segmentBytes: share(64),
  }
}

const canCollectHeap = (): boolean =>
  isRuntimeTuningEnabled() && oldGenerationBytes() <= COLLECTED_HEAP_BYTES_MAX

function collectAllGarbage(): void {
  collectGarbage('major')
  // Background threads free the buffers, and the next collection waits for them.
  collectGarbage('minor')
}

/**
 * Samples memory use. Near the memory limit or V8's heap limit, the member rejects writes that add
 * data and keeps running.
 */
export class MemoryGuard {
  /** Infinite if only the heap is limited. */
  #limitBytes = Number.POSITIVE_INFINITY
  #sampleTrafficBytes = 0
  #pressureBytes = Number.POSITIVE_INFINITY
  readonly #log: Log
  readonly #heapBytesMax = oldGenerationBytesMax()
  #isShortOfMemory = false
  #isHeapFull = false
  #trafficBytes = 0
  #anonymousV2Bytes = 0
  #lastBytes = 0
  #lastHeapBytes = 0
  #samplesSinceMajor = SAMPLES_BETWEEN_MAJOR
  /** The lowest memory use since `protectHeadroom` last collected all garbage. */
  #lowestBytes = 0

  constructor(limitBytes: number | undefined, log: Log) {
    this.#log = log
    this.setLimit(limitBytes)
  }

  /** Takes effect at the next sample. Undefined means that only the heap is limited. */
  setLimit(limitBytes: number | undefined): void {
    this.#limitBytes = limitBytes ?? Number.POSITIVE_INFINITY
    this.#sampleTrafficBytes = (limitBytes ?? this.#heapBytesMax) * SAMPLE_TRAFFIC_SHARE
    this.#pressureBytes = limitBytes === undefined ? this.#limitBytes : pressureBytes(limitBytes)
  }

  /** Whether the limit is too small to trade memory for fewer garbage collections. */
  get isSmall(): boolean {
    return this.#limitBytes < ENOUGH_BYTES
  }

  /** Whether the limit is so small that V8 must save memory at the cost of CPU time. */
  get isTiny(): boolean {
    return this.#limitBytes < TINY_BYTES
  }

  /** Whether writes are rejected, or soon may be. */
  get isMemoryUseHigh(): boolean {
    return this.#isShortOfMemory || this.#lastBytes > this.#pressureBytes * HIGH_USE_SHARE
  }

  /**
   * The memory use at the last sample, as a fraction of the use at which writes are rejected. It is
   * the higher of the process's and the old generation's, and includes garbage.
   */
  get usedShare(): number {
    const heapShare = this.#lastHeapBytes / (this.#heapBytesMax * HEAP_PRESSURE_SHARE)
    return Math.max(this.#lastBytes / this.#pressureBytes, heapShare)
  }

  /**
   * The quota of anonymous v2 writes while v3 authentication is enabled. Memory use includes
   * garbage, so it only decides about a surplus: the guaranteed quota depends on live data alone.
   */
  anonymousV2BytesMax(revisionCount: number): number {
    const limitBytes = Math.min(this.#limitBytes, this.#heapBytesMax)
    const sharedBytes = limitBytes * ANONYMOUS_V2_SHARE_MAX
    if (!this.isMemoryUseHigh) return sharedBytes
    const guaranteedBytes = (sharedBytes - revisionCount * REVISION_BYTES) / V2_MEMORY_FACTOR
    // With a tiny limit or without forced collections, the garbage would block v3 writes.
    const usableBytes = isRuntimeTuningEnabled() && !this.isTiny ? guaranteedBytes : 0
    return Math.max(usableBytes, limitBytes * ANONYMOUS_V2_SHARE_MIN)
  }

  /** Records a write within that quota. Near the limit, collects the garbage of such writes. */
  recordAnonymousV2Write(bytes: number): void {
    this.#anonymousV2Bytes += bytes
    const isDue = this.#anonymousV2Bytes > this.#limitBytes * ANONYMOUS_V2_COLLECTED_SHARE
    if (!isDue || !this.isMemoryUseHigh || !canCollectHeap()) return
    this.#anonymousV2Bytes = 0
    collectAllGarbage()
  }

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

  /** Call this before a large allocation. Near the limit, it first collects all garbage. */
  collectBeforeAllocating(bytes: number): void {
    // The allocation soon becomes garbage that only a major collection frees.
    this.#samplesSinceMajor = SAMPLES_BETWEEN_MAJOR
    // The factor 2 allows for the garbage that filling the allocation creates.
    if (anonymousBytes() + 2 * bytes <= this.#pressureBytes || !canCollectHeap()) return
    collectAllGarbage()
  }

  /** Call this before parsing a request body, because no sample can interrupt the parser. */
  collectBeforeParsing(bytes: number): void {
    // Larger limits have enough headroom.
    if (this.isTiny && bytes > this.#limitBytes * LARGE_BODY_SHARE)
      this.collectBeforeAllocating(bytes * PARSED_BODY_FACTOR)
  }

  /**
   * Collects garbage before it takes the rest of the headroom. Call it often while `isMemoryUseHigh`:
   * deletions and compactions create garbage without traffic, and faster than samples are taken.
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
    // A process that is above its limit is evidently not killed for that.
    if (bytes <= this.#pressureBytes || bytes > this.#limitBytes) return false
    const freeBytes = this.#limitBytes - this.#lowestBytes
    return bytes > this.#lowestBytes + freeBytes * COLLECTED_GROWTH_SHARE
  }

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

  /** Memory in use, bytes. Near the limit, garbage is collected before measuring. */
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
