import { revision } from '../../base/ids.js'
import type { RangeCursor, RangeSlice } from '../../core/mvcc/range-cursor.js'
import { RangeOrder } from '../../core/mvcc/range-order.js'
import { isInKeyOrder } from '../../core/mvcc/range-request.js'
import { asKeyValues } from '../../core/mvcc/stored-key-value.js'
import type { RpcFailure } from '../../ports/rpc.js'
import type { PieceTurns } from './answer-turns.js'
import type { AskedRange } from './asked-range.js'
import { heldKeyValues, nextSliceSize, storedKeyValues } from './key-value-sources.js'
import { framedBytes, PIECED_BYTES_MIN, RangeInPieces, TOO_LARGE } from './large-range.js'
import { failureOf, type ServiceContext } from './method.js'
import { clientOf, rightsOf } from './permission.js'

/** Key-values that are put in order in one turn of the event loop: less than a millisecond. */
const ORDERED_PER_TURN = 1000
/** So few key-values are not worth a turn of their own. */
const AT_ONCE_MAX = 100

interface SlicedRangeOptions extends AskedRange {
  readonly context: ServiceContext
  readonly cursor: RangeCursor
  readonly fail: (failure: RpcFailure) => void
}

/**
 * A range that is read slice by slice as of one revision. While there is room, what was read is
 * kept for the answer. Without, only its size is: the answer begins with it, and what it says is
 * read again as it is sent.
 */
export class SlicedRange {
  readonly #options: SlicedRangeOptions
  readonly #turns: PieceTurns
  readonly #rights: ReturnType<typeof rightsOf>
  readonly #limit: number
  /** Filters and sorts; undefined = the answer is in the order in which it is read. */
  readonly #order: RangeOrder | undefined
  /** Those of the answer; undefined = there was no room for them. */
  #kvs: Uint8Array[] | undefined = []
  /** What this range has taken of the room for answers. */
  #heldBytes = 0
  /** Key-values of the answer, their bytes, and their bytes with their frames. */
  #count = 0
  #bytes = 0
  #framedBytes = 0
  #sliceSize = 1

  constructor(options: SlicedRangeOptions) {
    const { request, context } = options
    this.#options = options
    this.#turns = context.answers.turns.of(clientOf(context, options.call))
    this.#rights = rightsOf(context.member)
    this.#order = isInKeyOrder(request) ? undefined : new RangeOrder(request)
    this.#limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY
  }

  read(): void {
    const { cursor } = this.#options
    cursor.next(this.#sliceSize, (slice) => {
      if ('code' in slice) {
        this.#refuse(failureOf(slice.code))
        return
      }
      const piece = (): void => this.#onSlice(slice)
      if (slice.kvs.length <= AT_ONCE_MAX) this.#turns.run(piece)
      else this.#turns.add(piece)
    })
  }

  #onSlice({ kvs, isEnd }: RangeSlice): void {
    if (this.#options.call.isCancelled) this.#close()
    else if (!this.#take(kvs)) this.#refuse(TOO_LARGE)
    else if (!isEnd) this.read()
    else if (this.#order === undefined) this.#answer()
    else this.#putInOrder(this.#order)
  }

  /** False = there is no room, and the key-values cannot be read in the order of the answer. */
  #take(kvs: readonly Uint8Array[]): boolean {
    const { answers } = this.#options.context
    const read = kvs.reduce((sum, kv) => sum + kv.length, 0)
    this.#sliceSize = nextSliceSize(kvs.length, read, this.#sliceSize)
    if (this.#order !== undefined) {
      this.#hold(this.#order.add(kvs))
      return !answers.isFull
    }
    const before = this.#bytes
    this.#add(kvs)
    if (this.#kvs === undefined) return true
    this.#hold(this.#bytes - before)
    if (answers.isFull) this.#letGo()
    return true
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes
    this.#options.context.answers.take(bytes)
  }

  /** Adds to the answer, up to its limit. */
  #add(kvs: readonly Uint8Array[]): void {
    for (const kv of kvs) {
      if (this.#count === this.#limit) return
      this.#count++
      this.#bytes += kv.length
      this.#framedBytes += framedBytes(kv)
      this.#kvs?.push(kv)
    }
  }

  #putInOrder(order: RangeOrder): void {
    if (this.#options.call.isCancelled) {
      this.#close()
      return
    }
    const next = order.next(ORDERED_PER_TURN)
    this.#add(next)
    if (next.length < ORDERED_PER_TURN) this.#answer()
    else this.#turns.add(() => this.#putInOrder(order))
  }

  #answer(): void {
    if (this.#rights.haveChanged()) {
      this.#refuse(failureOf('AUTH_OLD_REVISION'))
      return
    }
    const { context, request, call, startedMs, query, cursor } = this.#options
    const { count, revision: at } = cursor
    const more = this.#order?.hasMore ?? count > this.#count
    const header = context.member.header(revision(at))
    const isSmall = this.#kvs !== undefined && this.#bytes < PIECED_BYTES_MIN
    if (isSmall) {
      const kvs = asKeyValues(this.#kvs ?? [])
      this.#close()
      call.reply({ header, kvs, more, count })
    } else {
      const source = this.#kvs === undefined ? this.#sourceInStore() : this.#handOver(this.#kvs)
      call.reply(new RangeInPieces({ header, more, count }, source, this.#framedBytes))
    }
    context.member.rangeServed(request, query, startedMs, {
      reply: { header: undefined, kvs: [], more, count },
      revision: at,
      sent: { count: this.#count, framedBytes: this.#framedBytes },
    })
  }

  /** The key-values hold their room until they are sent. */
  #handOver(kvs: Uint8Array[]): ReturnType<typeof heldKeyValues> {
    const { answers } = this.#options.context
    answers.giveBack(this.#heldBytes - this.#bytes)
    this.#heldBytes = 0
    this.#close()
    return heldKeyValues(kvs, this.#turns, (taken) => answers.giveBack(taken))
  }

  #sourceInStore(): ReturnType<typeof storedKeyValues> {
    const { cursor, context } = this.#options
    const { answers } = context
    cursor.rewind()
    return storedKeyValues(cursor, {
      turns: this.#turns,
      limit: this.#count,
      onClosed: answers.beginReading(),
      onRead: (bytes) => answers.turnOver(bytes),
    })
  }

  #refuse(failure: RpcFailure): void {
    this.#close()
    this.#options.fail(failure)
  }

  #letGo(): void {
    this.#options.context.answers.giveBack(this.#heldBytes)
    this.#heldBytes = 0
    this.#kvs = undefined
  }

  #close(): void {
    this.#letGo()
    this.#options.cursor.close()
  }
}
