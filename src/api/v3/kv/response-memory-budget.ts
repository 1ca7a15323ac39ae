import { POOLED_CHUNKS_MAX } from '../../../base/bytes/buffer-pool.js'
import { threshold } from '../../../base/fault-injection/buggify.js'
import { MemoryBudget } from '../../../base/scheduling/memory-budget.js'
import { eventLoopScheduler } from '../../../platform/system.js'
import type { Scheduler } from '../../../ports/clock.js'
import { ChunkSlots } from './chunk-slots.js'
import { ResponseScheduler } from './response-scheduler.js'
import { SendSlots } from './send-slots.js'

/** A response of this size is buffered even if other responses have used up the budget. */
export const SMALL_RESPONSE_BYTES = 64 * 1024
/**
 * While the member is short of memory, all responses may take this multiple of `bytesMax`. Sorted
 * responses could otherwise take their share of the member's budget, which exceeds the headroom.
 */
const SHORTAGE_FACTOR = 2
/** Bounds on the number of chunks being read. A chunk may be one value of the maximum size. */
const CHUNK_SLOTS_MIN = 4
const CHUNK_SLOTS_MAX = POOLED_CHUNKS_MAX
const BYTES_PER_CHUNK_SLOT = 1024 * 1024
/** A response that is being sent holds a full send queue and one chunk at most. */
const BYTES_PER_SEND_SLOT = 512 * 1024
const SEND_SLOTS_MIN = 32
/** Values of the default maximum size in all value slots fit into this share of the budget. */
const VALUE_SLOTS_SHARE = 1 / 5
const BYTES_PER_VALUE_SLOT = 8 * 1024 * 1024

/** The event loop and the monotonic clock. Default: those of the process. */
interface ResponseTiming {
  readonly loop?: Scheduler
  readonly nowMs?: () => number
}

/**
 * The share of the member's memory budget in which the large responses of all clients are buffered.
 * A response that exceeds it is not rejected: it is read while it is sent. Three kinds of slots
 * bound the memory that such responses use outside this share.
 */
export class ResponseMemoryBudget {
  readonly bytesMax: number
  readonly scheduler: ResponseScheduler
  /**
   * Bound the chunks that have been read from the MVCC store and not yet passed on. A slot covers
   * one read, and is released within a bounded time, so waiting for one cannot fail.
   */
  readonly chunkSlots: ChunkSlots
  /**
   * Bound the send queues that slow clients fill. A chunked message or a RangeStream holds one from
   * its first chunk to its end. Waiting responses fail if no holder makes progress.
   */
  readonly sendSlots: SendSlots
  /**
   * Bound the queued RangeStream chunks that are one value, larger than a send slot covers. A
   * stream takes a slot before each read, and keeps it only while such a value is queued and output
   * is scarce. If no holder makes progress, waiting streams continue without one; see `ValueSlot`.
   */
  readonly valueSlots: SendSlots
  readonly #memory: MemoryBudget
  #bytes = 0
  /** The part of `#bytes` that `tryReserveReadAhead` has reserved. */
  #readAheadBytes = 0

  constructor(
    bytesMax = Number.POSITIVE_INFINITY,
    memory = new MemoryBudget(),
    { loop = eventLoopScheduler, nowMs }: ResponseTiming = {},
  ) {
    this.scheduler = new ResponseScheduler(nowMs, loop)
    this.bytesMax = bytesMax
    this.#memory = memory
    const slots = Math.floor(bytesMax / BYTES_PER_CHUNK_SLOT)
    const chunkCount = Math.min(CHUNK_SLOTS_MAX, Math.max(CHUNK_SLOTS_MIN, slots))
    this.chunkSlots = new ChunkSlots(threshold('range/chunk-slots', chunkCount), memory, loop)
    const sendCount = Math.max(SEND_SLOTS_MIN, Math.floor(memory.bytesMax / BYTES_PER_SEND_SLOT))
    const onRejected = (): void => memory.recordRejection('output')
    this.sendSlots = new SendSlots(threshold('range/send-slots', sendCount), onRejected, loop)
    const valueCount = Math.ceil(memory.bytesMax / BYTES_PER_VALUE_SLOT)
    this.valueSlots = new SendSlots(valueCount, () => undefined, loop)
  }

  /** Records that the client of a RangeStream has read. */
  onProgress(): void {
    this.sendSlots.onProgress()
    this.valueSlots.onProgress()
  }

  /** Returns false, and counts a rejection, if unread responses have exhausted their share. */
  admitOutput(): boolean {
    if (!this.#memory.isExhausted('output')) return true
    this.#memory.recordRejection('output')
    return false
  }

  /** Whether the capacity that is left for unread output covers only the value slots. */
  get isOutputScarce(): boolean {
    return !this.#memory.fits('output', this.#memory.bytesMax * VALUE_SLOTS_SHARE)
  }

  /** Whether the member's budget is exceeded, or the smaller limit during a shortage of memory. */
  get isFull(): boolean {
    if (this.#memory.isShortOfMemory && this.#bytes > this.bytesMax * SHORTAGE_FACTOR) return true
    return !this.#memory.fits('responses', 0)
  }

  /** Whether responses that can be read again should no longer be buffered. */
  get isScarce(): boolean {
    return this.#bytes > this.bytesMax || this.isFull
  }

  /** How many bytes, up to `wanted`, a response may buffer now. */
  available(wanted: number): number {
    const bytes = Math.min(wanted, this.bytesMax - this.#bytes)
    const smallBytes = threshold('range/small-response-bytes', SMALL_RESPONSE_BYTES)
    const fits = bytes > smallBytes && this.#memory.fits('responses', bytes)
    return fits ? bytes : smallBytes
  }

  reserve(bytes: number): void {
    this.#bytes += bytes
    this.#memory.reserve('responses', bytes)
    this.reportChurn(bytes)
  }

  /**
   * Reserves the rest of a response that must be read now, if it fits. Sorted responses may exceed
   * `bytesMax`, so they count only against the member's budget here.
   */
  tryReserveReadAhead(bytes: number): boolean {
    if (this.#readAheadBytes + bytes > this.bytesMax) return false
    if (!this.#memory.fits('responses', bytes)) return false
    this.#readAheadBytes += bytes
    this.reserve(bytes)
    return true
  }

  releaseReadAhead(bytes: number): void {
    this.#readAheadBytes -= bytes
    this.release(bytes)
  }

  release(bytes: number): void {
    this.#bytes -= bytes
    this.#memory.release('responses', bytes)
    this.reportChurn(bytes)
  }

  /** Reports bytes that are in memory only briefly. */
  reportChurn(bytes: number): void {
    this.#memory.recordGarbage(bytes)
  }

  /** Whether no response holds memory. */
  get isIdle(): boolean {
    return this.#bytes === 0
  }
}
