import { threshold } from '../../../base/fault-injection/buggify.js'
import { framedBytes } from '../../../core/mvcc/range/key-value-fields.js'
import type { RangeChunk, RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import {
  isSortedByKey,
  type RangeOptions,
  RangeOrder,
} from '../../../core/mvcc/range/range-order.js'
import type { CallContext, ChunkedResponse, RpcFailure } from '../../../ports/rpc.js'
import { clientOf } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext } from '../method.js'
import { ChunkReader } from './chunk-reader.js'
import { bufferedKeyValues, type KeyValueField, storedKeyValues } from './key-value-sources.js'
import { KEY_VALUES_FIELD, TOO_LARGE } from './large-range.js'
import { type ResponseMemoryBudget, SMALL_RESPONSE_BYTES } from './response-memory-budget.js'

/** Key-values sorted per task, which takes less than a millisecond. */
const SORTED_PER_TASK = 1000
/**
 * The memory of the objects that hold one sorted key-value, bytes. For a small key-value, that is
 * more than its own size.
 */
const SORTED_OVERHEAD_BYTES = 256

/** The result of a range, ready to be sent. */
export interface CollectedRange {
  /** As in a RangeResponse. */
  readonly count: number
  readonly more: boolean
  /** Number of key-values in the response. */
  readonly returned: number
  /** Produces the key-values, with their tags and lengths. Must be closed. */
  readonly source: ChunkedResponse
  /** The key-values, until `source` is used. Undefined if `source` reads them itself. */
  readonly buffered: readonly Uint8Array[] | undefined
}

/** A range request, and the cursor that reads it. */
export interface CollectorOptions {
  readonly context: ServiceContext
  readonly call: CallContext
  readonly request: RangeOptions
  /** It is closed on failure, or else with the result's source. */
  readonly cursor: RangeCursor
  /** The protobuf field number of the key-values. Default: that of a RangeResponse. */
  readonly field?: number
  /** Bytes that earlier ranges of the same response have buffered. Default 0. */
  readonly earlierBytes?: number
  /** Above this total, key-values that can be read again are not buffered. Default: no limit. */
  readonly bufferBytesMax?: number
}

type Done = (result: CollectedRange | RpcFailure) => void

/**
 * Reads a range chunk by chunk. While the memory budget allows, the key-values are kept for the
 * response. Otherwise only their size is kept, which the response needs up front, and they are read
 * again while they are sent. `done` is never called synchronously.
 */
export function collectRange(options: CollectorOptions, done: Done): void {
  new RangeCollector(options, done).read()
}

class RangeCollector {
  readonly #options: CollectorOptions
  readonly #done: Done
  readonly #budget: ResponseMemoryBudget
  readonly #client: string
  readonly #reader: ChunkReader
  readonly #limit: number
  /** Filters and sorts; `undefined` if the response is sorted by key. */
  readonly #order: RangeOrder | undefined
  /** The key-values of the response; `undefined` once they exceeded the budget. */
  #kvs: Uint8Array[] | undefined = []
  /** Bytes that this range has reserved in the budget. */
  #reservedBytes = 0
  /** The response's key-values: their count, their bytes, and their bytes with tags and lengths. */
  #count = 0
  #bytes = 0
  #framedBytes = 0
  /** Whether the limit has excluded a key-value. */
  #hasMore = false

  constructor(options: CollectorOptions, done: Done) {
    const { request, context, call, cursor } = options
    this.#options = options
    this.#done = done
    this.#budget = context.responseBudget
    this.#client = clientOf(context, call)
    this.#reader = new ChunkReader(cursor, this.#budget, this.#client)
    if (isSortedByKey(request)) cursor.select(request)
    else this.#order = new RangeOrder(request)
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY
  }

  read(): void {
    this.#reader.next((chunk) => ('status' in chunk ? this.#fail(chunk) : this.#onChunk(chunk)))
  }

  #onChunk({ kvs, isEnd }: RangeChunk): void {
    if (this.#options.call.isCancelled) this.#fail(failureOf('CANCELED'))
    else if (!this.#addChunk(kvs)) this.#fail(TOO_LARGE)
    else if (!isEnd) this.read()
    else if (this.#order === undefined) this.#finish()
    else this.#sort(this.#order)
  }

  /**
   * Returns false if the budget is exceeded and the range needs sorting, so it cannot be reread.
   */
  #addChunk(kvs: readonly Uint8Array[]): boolean {
    if (this.#order !== undefined) {
      const { keptCount } = this.#order
      const bytes = this.#order.add(kvs)
      this.#reserve(bytes + (this.#order.keptCount - keptCount) * SORTED_OVERHEAD_BYTES)
      return (
        this.#responseBytes <= threshold('range/small-response-bytes', SMALL_RESPONSE_BYTES) ||
        !this.#budget.isFull
      )
    }
    const before = this.#bytes
    this.#add(kvs)
    if (this.#kvs === undefined) return true
    this.#reserve(this.#bytes - before)
    const { bufferBytesMax = Number.POSITIVE_INFINITY } = this.#options
    const bytesMax = this.#budget.isScarce
      ? threshold('range/small-response-bytes', SMALL_RESPONSE_BYTES)
      : bufferBytesMax
    if (this.#responseBytes > bytesMax) this.#release()
    return true
  }

  get #responseBytes(): number {
    return (this.#options.earlierBytes ?? 0) + this.#reservedBytes
  }

  #reserve(bytes: number): void {
    this.#reservedBytes += bytes
    this.#budget.reserve(bytes)
  }

  /** Adds key-values to the response, up to its limit. */
  #add(kvs: readonly Uint8Array[]): void {
    for (const kv of kvs) {
      this.#hasMore = this.#count === this.#limit
      if (this.#hasMore) return
      this.#count++
      this.#bytes += kv.length
      this.#framedBytes += framedBytes(kv.length)
      this.#kvs?.push(kv)
    }
  }

  #sort(order: RangeOrder): void {
    if (this.#options.call.isCancelled) {
      this.#fail(failureOf('CANCELED'))
      return
    }
    const count = threshold('range/sorted-kvs', SORTED_PER_TASK)
    const next = order.next(count)
    this.#add(next)
    if (next.length < count) this.#finish()
    else this.#budget.scheduler.add(() => this.#sort(order), this.#client)
  }

  #finish(): void {
    const { cursor, request } = this.#options
    const { count } = cursor
    const buffered = this.#kvs
    this.#done({
      count,
      more: !request.countOnly && (this.#order?.hasMore ?? this.#hasMore),
      returned: this.#count,
      source: buffered === undefined ? this.#sourceInStore() : this.#sourceInMemory(buffered),
      buffered,
    })
  }

  get #field(): KeyValueField {
    return { field: this.#options.field ?? KEY_VALUES_FIELD, length: this.#framedBytes }
  }

  /** The key-values keep their reservation until they are sent. */
  #sourceInMemory(kvs: Uint8Array[]): ChunkedResponse {
    const budget = this.#budget
    const overheadBytes = this.#order === undefined ? 0 : SORTED_OVERHEAD_BYTES
    budget.release(this.#reservedBytes - this.#bytes - kvs.length * overheadBytes)
    this.#options.cursor.close()
    const scheduler = budget.scheduler.forClient(this.#client)
    return bufferedKeyValues(kvs, this.#field, scheduler, (bytes, count) =>
      budget.release(bytes + count * overheadBytes),
    )
  }

  #sourceInStore(): ChunkedResponse {
    this.#options.cursor.rewind()
    const kvs = { ...this.#field, count: this.#count }
    return storedKeyValues(this.#reader, kvs)
  }

  #fail(failure: RpcFailure): void {
    this.#release()
    this.#options.cursor.close()
    this.#done(failure)
  }

  #release(): void {
    this.#budget.release(this.#reservedBytes)
    this.#reservedBytes = 0
    this.#kvs = undefined
  }
}
