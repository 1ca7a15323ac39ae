/** When a member is short of memory, and when it forces a garbage collection. No side effects. */
import { exhaustive } from '../../base/invariant.js'
import { shortageBytes } from './memory-limit.js'

/** A shortage ends when the memory use is this fraction of the limit below `shortageBytes`. */
const HYSTERESIS_SHARE = 0.05
/**
 * Fractions of V8's old generation. A shortage begins above the first, and ends below the second.
 * Above 80%, V8 aborts if collections take most of the time, and deleting keys needs memory too.
 */
const HEAP_SHORTAGE_SHARE = 0.75
const HEAP_RELIEVED_SHARE = 0.7
/**
 * Replaces both fractions if no collection can be forced, because V8 lets garbage fill half of the
 * free space.
 */
const UNCOLLECTED_HEAP_SHARE = 0.9
/** A forced major collection of a larger heap could pause the member for an election timeout. */
const COLLECTED_HEAP_BYTES_MAX = 512 * 1024 ** 2
/** Compacting 25 MB pauses the member for 60 ms, and a request may arrive meanwhile. */
const COMPACTED_HEAP_BYTES_MAX = 64 * 1024 ** 2
/** Above this fraction of the limit, each sample is taken after a minor collection. */
const MINOR_COLLECTION_SHARE = 0.5
/** Above this fraction of `shortageBytes`, releasing memory is worth a pause. */
const HIGH_USE_SHARE = 0.8
/** In the headroom, garbage may take this fraction of what the last collection left free. */
const COLLECTED_GROWTH_SHARE = 1 / 4
/**
 * A request briefly needs this multiple of its size: copies as received, in its Raft entry, in the
 * WAL and in the backend, plus similar requests in flight. Large requests are therefore rejected
 * first.
 */
const REQUEST_MEMORY_FACTOR = 24
/**
 * A client that has accepted no data for this long is stalled. TCP shows the progress of a slow
 * reader only in steps of 64 KiB or more.
 */
const STALL_MS = 10_000
/** Above this fraction of the limit, the kernel may kill the process before that time is up. */
const CRITICAL_SHARE = 0.95
const CRITICAL_STALL_MS = 1000

/** The memory that counts against the limit, and that the kernel cannot reclaim. */
export interface ProcessUse {
  /** Infinite if only the heap is limited. */
  readonly limitBytes: number
  readonly usedBytes: number
  /** Free memory that data must not take. It counts toward a shortage. Default: 0. */
  readonly reservedBytes?: number
}

const committedBytes = ({ usedBytes, reservedBytes = 0 }: ProcessUse): number =>
  usedBytes + reservedBytes

/** One measurement. */
export interface MemoryMeasurement extends ProcessUse {
  /** The size and the limit of V8's old generation. */
  readonly heapBytes: number
  readonly heapBytesMax: number
  /** False if runtime tuning is disabled. */
  readonly canForceCollections: boolean
}

/** Why a collection is considered. */
export type Occasion =
  /**
   * A measurement that decides about a shortage, and about a request of `requestBytes`.
   * `isMajorDue` limits the rate of pauses.
   */
  | Readonly<{ kind: 'sample'; isMajorDue: boolean; isHeapFull: boolean; requestBytes: number }>
  /** A check between samples. `lowestBytes` is the lowest use since its last major collection. */
  | Readonly<{ kind: 'headroom'; lowestBytes: number }>
  | Readonly<{ kind: 'allocation'; bytes: number }>
  /** A load has ended just now (`pause`), or some seconds ago (`idle`). */
  | Readonly<{ kind: 'pause' | 'idle' }>

/** The stages of a collection. The policy is asked before each, with a new measurement. */
export type Stage = 'young' | 'whole'
export type Collection = 'minor' | 'major' | 'compact'

const canCollectHeap = (use: MemoryMeasurement): boolean =>
  use.canForceCollections && use.heapBytes <= COLLECTED_HEAP_BYTES_MAX

/** The collection to force in this stage, if any. */
export function collectionFor(
  occasion: Occasion,
  stage: Stage,
  use: MemoryMeasurement,
): Collection | undefined {
  if (!use.canForceCollections) return undefined
  if (stage === 'young') return needsMinor(occasion, use) ? 'minor' : undefined
  if (occasion.kind === 'idle')
    return use.heapBytes < COMPACTED_HEAP_BYTES_MAX ? 'compact' : 'minor'
  return canCollectHeap(use) && needsMajor(occasion, use) ? 'major' : undefined
}

function needsMinor(occasion: Occasion, use: MemoryMeasurement): boolean {
  if (occasion.kind === 'sample') return use.usedBytes >= use.limitBytes * MINOR_COLLECTION_SHARE
  if (occasion.kind === 'headroom') return isHeadroomShrinking(use, occasion.lowestBytes)
  // V8 shrinks the young generation if little was allocated since the last collection.
  return occasion.kind === 'pause'
}

function needsMajor(occasion: Occasion, use: MemoryMeasurement): boolean {
  switch (occasion.kind) {
    case 'sample': {
      const { isMajorDue, isHeapFull: wasFull } = occasion
      // Garbage alone must not start a shortage of heap.
      if (isHeapFull(use, wasFull) && (isMajorDue || !wasFull)) return true
      return isMajorDue && isTooLarge(use, occasion.requestBytes)
    }
    case 'headroom':
      return isHeadroomShrinking(use, occasion.lowestBytes)
    case 'allocation':
      // The factor 2 allows for the garbage that filling the allocation creates.
      return use.usedBytes + 2 * occasion.bytes > shortageBytes(use.limitBytes)
    case 'pause':
    case 'idle':
      return false
    default:
      return exhaustive(occasion)
  }
}

function isHeadroomShrinking(
  { usedBytes, limitBytes }: MemoryMeasurement,
  lowestBytes: number,
): boolean {
  // If the process is above its limit and still runs, nothing enforces the limit.
  if (usedBytes <= shortageBytes(limitBytes) || usedBytes > limitBytes) return false
  return usedBytes > lowestBytes + (limitBytes - lowestBytes) * COLLECTED_GROWTH_SHARE
}

/** Whether the old generation is nearly full. */
export function isHeapFull(use: MemoryMeasurement, wasFull: boolean): boolean {
  const collectedShare = wasFull ? HEAP_RELIEVED_SHARE : HEAP_SHORTAGE_SHARE
  const share = canCollectHeap(use) ? collectedShare : UNCOLLECTED_HEAP_SHARE
  return use.heapBytes > use.heapBytesMax * share
}

/** Whether the process has only its headroom left. */
export function isProcessFull(use: ProcessUse, wasShort: boolean): boolean {
  const { limitBytes } = use
  if (!Number.isFinite(limitBytes)) return false
  const hysteresisBytes = wasShort ? limitBytes * HYSTERESIS_SHARE : 0
  return committedBytes(use) > shortageBytes(limitBytes) - hysteresisBytes
}

/** Whether a request of this size would reach the headroom. */
export const isTooLarge = (use: MemoryMeasurement, requestBytes: number): boolean =>
  committedBytes(use) + requestBytes * REQUEST_MEMORY_FACTOR > shortageBytes(use.limitBytes)

/** Whether a request of this size fits, even after the use has grown by the hysteresis. */
export const fitsAmply = (use: MemoryMeasurement, requestBytes: number): boolean =>
  !isHeapFull(use, true) &&
  !isProcessFull({ ...use, usedBytes: use.usedBytes + requestBytes * REQUEST_MEMORY_FACTOR }, true)

const highUseBytes = (limitBytes: number): number => shortageBytes(limitBytes) * HIGH_USE_SHARE

export const isUseHigh = (use: ProcessUse): boolean =>
  committedBytes(use) > highUseBytes(use.limitBytes)

/**
 * During a shortage, connections without progress for `stallMs` are reset until `excessBytes` are
 * freed. The first rule frees more than ends the shortage, because the other backlogs grow again.
 */
export const stallRulesFor = ({
  usedBytes,
  limitBytes,
}: ProcessUse): readonly Readonly<{ stallMs: number; excessBytes: number }>[] => [
  { stallMs: STALL_MS, excessBytes: usedBytes - highUseBytes(limitBytes) },
  { stallMs: CRITICAL_STALL_MS, excessBytes: usedBytes - limitBytes * CRITICAL_SHARE },
]

/** See `MemoryMonitor.usedShare`: the higher of the fractions of the process and of the heap. */
export const usedShareOf = (use: MemoryMeasurement): number =>
  Math.max(
    committedBytes(use) / shortageBytes(use.limitBytes),
    use.heapBytes / (use.heapBytesMax * HEAP_SHORTAGE_SHARE),
  )
