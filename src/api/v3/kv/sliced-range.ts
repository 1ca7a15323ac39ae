import { revision } from '../../../base/ids.js'
import type { RangeChunk, RangeCursor } from '../../../core/mvcc/range/range-cursor.js'
import { RangeOrder } from '../../../core/mvcc/range/range-order.js'
import { isInKeyOrder } from '../../../core/mvcc/range/range-request.js'
import { asKeyValues } from '../../../core/mvcc/stored-key-value.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import { clientOf, permissionSnapshot } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext } from '../method.js'
import { bufferedKeyValues, nextSliceSize, storedKeyValues } from './key-value-sources.js'
import { CHUNKED_BYTES_MIN, ChunkedRange, framedBytes, TOO_LARGE } from './large-range.js'
import type { RangeCall } from './range-call.js'
import type { TaskScheduler } from './response-scheduler.js'

/** Key-values sorted per task, which takes less than a millisecond. */
const SORTED_PER_TASK = 1000
/** A slice this small is not worth an event-loop iteration of its own. */
const AT_ONCE_MAX = 100

interface SlicedRangeOptions extends RangeCall {
  readonly context: ServiceContext
  readonly cursor: RangeCursor
  readonly fail: (failure: RpcFailure) => void
}

/**
 * A range that is read slice by slice at one revision. While the memory budget allows, the
 * key-values are kept for the response. Otherwise only their size is kept, which the response needs
 * up front, and they are read again while they are sent.
 */
export class SlicedRange {
  readonly #options: SlicedRangeOptions
  readonly #scheduler: TaskScheduler
  readonly #permissions: ReturnType<typeof permissionSnapshot>
  readonly #limit: number
  /** Filters and sorts; `undefined` if the response is in key order. */
  readonly #order: RangeOrder | undefined
  /** The key-values of the response; `undefined` once they exceeded the budget. */
  #kvs: Uint8Array[] | undefined = []
  /** Bytes that this range has reserved in the budget. */
  #reservedBytes = 0
  /** The response's key-values: their count, their bytes, and their bytes with tags and lengths. */
  #count = 0
  #bytes = 0
  #framedBytes = 0
  #sliceSize = 1

  constructor(options: SlicedRangeOptions) {
    const { request, context } = options
    this.#options = options
    this.#scheduler = context.responseBudget.scheduler.forClient(clientOf(context, options.call))
    this.#permissions = permissionSnapshot(context.member)
    this.#order = isInKeyOrder(request) ? undefined : new RangeOrder(request)
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY
  }

  read(): void {
    const { cursor } = this.#options
    cursor.next(this.#sliceSize, (slice) => {
      if ('code' in slice) {
        this.#fail(failureOf(slice.code))
        return
      }
      const task = (): void => this.#onSlice(slice)
      if (slice.kvs.length <= AT_ONCE_MAX) this.#scheduler.run(task)
      else this.#scheduler.add(task)
    })
  }

  #onSlice({ kvs, isEnd }: RangeChunk): void {
    if (this.#options.call.isCancelled) this.#close()
    else if (!this.#addSlice(kvs)) this.#fail(TOO_LARGE)
    else if (!isEnd) this.read()
    else if (this.#order === undefined) this.#respond()
    else this.#sort(this.#order)
  }

  /**
   * Returns false if the budget is exceeded and the range needs sorting, so it cannot be reread.
   */
  #addSlice(kvs: readonly Uint8Array[]): boolean {
    const { responseBudget } = this.#options.context
    const read = kvs.reduce((sum, kv) => sum + kv.length, 0)
    this.#sliceSize = nextSliceSize(kvs.length, read, this.#sliceSize)
    if (this.#order !== undefined) {
      this.#reserve(this.#order.add(kvs))
      return !responseBudget.isFull
    }
    const before = this.#bytes
    this.#add(kvs)
    if (this.#kvs === undefined) return true
    this.#reserve(this.#bytes - before)
    if (responseBudget.isFull) this.#release()
    return true
  }

  #reserve(bytes: number): void {
    this.#reservedBytes += bytes
    this.#options.context.responseBudget.reserve(bytes)
  }

  /** Adds key-values to the response, up to its limit. */
  #add(kvs: readonly Uint8Array[]): void {
    for (const kv of kvs) {
      if (this.#count === this.#limit) return
      this.#count++
      this.#bytes += kv.length
      this.#framedBytes += framedBytes(kv)
      this.#kvs?.push(kv)
    }
  }

  #sort(order: RangeOrder): void {
    if (this.#options.call.isCancelled) {
      this.#close()
      return
    }
    const next = order.next(SORTED_PER_TASK)
    this.#add(next)
    if (next.length < SORTED_PER_TASK) this.#respond()
    else this.#scheduler.add(() => this.#sort(order))
  }

  #respond(): void {
    if (this.#permissions.haveChanged()) {
      this.#fail(failureOf('AUTH_OLD_REVISION'))
      return
    }
    const { context, request, call, startedMs, query, cursor } = this.#options
    const { count, revision: at } = cursor
    const more = this.#order?.hasMore ?? count > this.#count
    const header = context.member.header(revision(at))
    const isSmall = this.#kvs !== undefined && this.#bytes < CHUNKED_BYTES_MIN
    if (isSmall) {
      const kvs = asKeyValues(this.#kvs ?? [])
      this.#close()
      call.reply({ header, kvs, more, count })
    } else {
      const source =
        this.#kvs === undefined ? this.#sourceInStore() : this.#sourceInMemory(this.#kvs)
      call.reply(new ChunkedRange({ header, more, count }, source, this.#framedBytes))
    }
    context.member.rangeServed(request, query, startedMs, {
      reply: { header: undefined, kvs: [], more, count },
      revision: at,
      sent: { count: this.#count, framedBytes: this.#framedBytes },
    })
  }

  /** The key-values keep their reservation until they are sent. */
  #sourceInMemory(kvs: Uint8Array[]): ReturnType<typeof bufferedKeyValues> {
    const { responseBudget } = this.#options.context
    responseBudget.release(this.#reservedBytes - this.#bytes)
    this.#reservedBytes = 0
    this.#close()
    return bufferedKeyValues(kvs, this.#scheduler, (taken) => responseBudget.release(taken))
  }

  #sourceInStore(): ReturnType<typeof storedKeyValues> {
    const { cursor, context } = this.#options
    const { responseBudget } = context
    cursor.rewind()
    return storedKeyValues(cursor, {
      scheduler: this.#scheduler,
      limit: this.#count,
      onClosed: responseBudget.beginReading(),
      onRead: (bytes) => responseBudget.reportChurn(bytes),
    })
  }

  #fail(failure: RpcFailure): void {
    this.#close()
    this.#options.fail(failure)
  }

  #release(): void {
    this.#options.context.responseBudget.release(this.#reservedBytes)
    this.#reservedBytes = 0
    this.#kvs = undefined
  }

  #close(): void {
    this.#release()
    this.#options.cursor.close()
  }
}
