import type { Part } from '../../../base/bytes/buffer-pool.js'
import { threshold } from '../../../base/fault-injection/buggify.js'
import { invariant } from '../../../base/invariant.js'
import type { OpenHold } from '../rows.js'
import { STORE_CLOSED } from '../store-closed.js'
import type { StoreState } from '../store-state.js'
import { withoutValue } from '../stored-key-value.js'
import { CompactionHold } from './compaction-hold.js'
import { measureFields, readFields } from './key-value-fields.js'
import { encodeKeysOnly } from './keys-only.js'
import { filterKeyValues, type RangeOptions } from './range-order.js'
import {
  bytesToRead,
  COMPACTED,
  endBound,
  kvsMaxOf,
  type RangeQuery,
  type ReadFailure,
} from './range-query.js'
import { type ReadPosition, revisionToHold } from './read-position.js'

/** Keys visited in one step, which blocks the event loop for less than 1 ms. */
const KEYS_PER_CHUNK = 2000

/** A chunk of a large range. */
export interface RangeChunk {
  /** Encoded KeyValues in the cursor's order; may be empty before the end. */
  readonly kvs: readonly Uint8Array[]
  /** Another key-value is known to follow. If this is false, one may still follow. */
  readonly isFull: boolean
  /** Nothing follows; `count` of the cursor is then final. */
  readonly isEnd: boolean
}

/** A chunk that is ready to be sent. Its receiver owns the parts. */
export interface FieldsChunk extends Omit<RangeChunk, 'kvs'> {
  /** The key-values as a repeated field of a response. */
  readonly parts: readonly Part[]
  /** Number of key-values. */
  readonly returned: number
}

/** The size of a chunk as a repeated field, and the number of its key-values. */
type ChunkSize = Readonly<{ bytes: number; returned: number; isEnd: boolean }>

/** Reads a range in chunks as of one position, regardless of concurrent writes. Must be closed. */
export class RangeCursor {
  readonly #state: StoreState
  readonly #end: string | undefined
  readonly #position: ReadPosition
  readonly #limit: number
  readonly #isKeysOnly: boolean
  readonly hold: CompactionHold
  readonly #ownsHold: boolean
  /** The store's revision when the cursor was opened. */
  readonly revision: number
  readonly #firstKey: string
  /** The key at which the next chunk starts; undefined before the first chunk. */
  #nextKey: string | undefined
  #selection: RangeOptions | undefined
  #returned = 0
  #count = 0
  /** Whether the count is known in advance. Otherwise every key of the range is visited. */
  #isCounted: boolean
  #openHold: OpenHold | undefined
  #isEnd = false
  #isClosed = false

  /** Without a `sharedHold`, the cursor has its own, which it releases when it is closed. */
  constructor(
    state: StoreState,
    query: RangeQuery,
    position: ReadPosition,
    sharedHold?: CompactionHold,
  ) {
    this.#state = state
    this.#end = query.end === '' ? `${query.key}\0` : endBound(query.end)
    this.#position = position
    this.#limit = kvsMaxOf(query)
    this.#isKeysOnly = query.isKeysOnly === true
    this.hold = sharedHold ?? new CompactionHold(state, revisionToHold(position))
    this.#ownsHold = sharedHold === undefined
    this.revision = state.currentRevision
    this.#firstKey = query.key
    const isWholeRevision = revisionToHold(position) === position.main
    const known = isWholeRevision
      ? state.index.countLiveAt(query.key, this.#end, position.main)
      : undefined
    this.#isCounted = known !== undefined
    this.#count = known?.count ?? 0
  }

  /** Number of live keys in the range at the position. Final only at the end. */
  get count(): number {
    return this.#count
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether the key-values are the stored rows as they are: with values, and not selected. */
  get hasWholeRows(): boolean {
    return !this.#isKeysOnly && this.#selection === undefined
  }

  /**
   * Calls `tryFinish` when a compaction waits for this cursor, or the backend begins to close. If
   * it returns true, both wait until the cursor is closed, so its reader must no longer wait for a
   * client. The cursor must have its own hold, and the backend must be open.
   */
  onBlocking(tryFinish: () => boolean): void {
    this.hold.onBlocking(tryFinish)
    this.#openHold = this.#state.rows.holdOpen?.(tryFinish)
  }

  /**
   * Applies the direction and the revision filters of a request that is sorted by key. The query's
   * limit and the count ignore the filters.
   */
  select(request: RangeOptions): void {
    invariant(this.#nextKey === undefined, 'the order is chosen before the first chunk')
    this.#selection = request
  }

  /**
   * Reads up to `kvsMax` more key-values. Together they have at most `bytesMax`, unless a single
   * one is larger. `done` is never called synchronously. One call at a time. Any call may fail: a
   * slow client must not block a compaction or the installation of a snapshot; see `onBlocking`.
   */
  next(
    kvsMax: number,
    done: (chunk: RangeChunk | ReadFailure) => void,
    bytesMax = Number.POSITIVE_INFINITY,
  ): void {
    const { index, rows } = this.#state
    const failure = this.#checkReadable()
    if (failure !== undefined) {
      rows.defer(() => done(failure))
      return
    }
    const slots: number[] = []
    const links: number[] = []
    const isFull = !this.#isEnd && this.#collect(kvsMax, bytesMax, slots, links)
    const isEnd = this.#isEnd
    // Without values, rows are read only where the index lacks the metadata.
    const indexed = this.#isKeysOnly ? encodeKeysOnly(this.#state, { slots, links }) : undefined
    const unread = indexed === undefined ? links : links.filter((_, at) => !indexed[at])
    const { mains, subs } = index.chains.revisionsOf(unread)
    rows.getRows(mains, subs, (found) => {
      if (found.includes(undefined)) {
        invariant(!this.hold.isReadable, 'a revision in the index has a row')
        done(COMPACTED)
        return
      }
      const values = found as readonly Uint8Array[]
      let next = 0
      const kvs = indexed?.map((kv) => kv ?? withoutValue(values[next++] as Uint8Array)) ?? values
      done({ kvs: this.#selection ? filterKeyValues(this.#selection, kvs) : kvs, isFull, isEnd })
    })
  }

  /**
   * Like `next`, for a cursor that `hasWholeRows`: reads them into one part, as field number
   * `field`. `done` may be called synchronously.
   */
  nextFields(
    { field, kvsMax, bytesMax }: Readonly<{ field: number; kvsMax: number; bytesMax: number }>,
    done: (chunk: FieldsChunk | ReadFailure) => void,
  ): void {
    const found = this.#nextRows(kvsMax, bytesMax)
    if ('code' in found) {
      done(found)
      return
    }
    const { links, isFull } = found
    const isEnd = this.#isEnd
    readFields(this.#state, links, field, (part) => {
      invariant(part !== undefined || !this.hold.isReadable, 'a revision in the index has a row')
      done(
        part === undefined ? COMPACTED : { parts: [part], returned: links.length, isFull, isEnd },
      )
    })
  }

  /** Skips the next keys of a cursor that `hasWholeRows`, and returns their size. Reads no row. */
  measure(): ChunkSize | ReadFailure {
    const found = this.#nextRows(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
    if ('code' in found) return found
    const { links } = found
    return { bytes: measureFields(this.#state, links), returned: links.length, isEnd: this.#isEnd }
  }

  /** Restarts at the first key, to read the same key-values again. Allowed only at the end. */
  rewind(): void {
    invariant(this.#isEnd, 'a range is read to its end before it is read again')
    this.#nextKey = undefined
    this.#returned = 0
    this.#isCounted = true
    this.#isEnd = false
  }

  /** Safe to call more than once. */
  close(): void {
    this.#isClosed = true
    if (this.#ownsHold) this.hold.release()
    this.#openHold?.release()
  }

  #checkReadable(): ReadFailure | undefined {
    invariant(!this.#isClosed, 'a closed range cursor is not read')
    if (this.#state.rows.isClosed === true && this.#openHold?.isHeld() !== true) return STORE_CLOSED
    return this.hold.isReadable ? undefined : COMPACTED
  }

  #nextRows(
    kvsMax: number,
    bytesMax: number,
  ): Readonly<{ links: readonly number[]; isFull: boolean }> | ReadFailure {
    invariant(this.hasWholeRows, 'only whole rows are measured or read into a response')
    const failure = this.#checkReadable()
    if (failure !== undefined) return failure
    const links: number[] = []
    return { isFull: !this.#isEnd && this.#collect(kvsMax, bytesMax, [], links), links }
  }

  /** Returns whether it stopped at a key-value that belongs to the next chunk. */
  #collect(kvsMax: number, bytesMax: number, slots: number[], links: number[]): boolean {
    const state = this.#state
    const { index } = state
    let visited = 0
    let bytes = 0
    let isFull = false
    let stoppedAt: string | undefined
    const visit = (slot: number): boolean => {
      if (visited++ >= threshold('range/visited-keys', KEYS_PER_CHUNK)) {
        stoppedAt = index.keyOf(slot)
        return false
      }
      const link = index.visibleAt(slot, this.#position.main, this.#position.subEnd)
      if (link === 0) return true
      if (this.#returned < this.#limit) {
        bytes += bytesToRead(state, slot, link, this.#isKeysOnly)
        isFull = links.length >= kvsMax || (bytes > bytesMax && links.length > 0)
        if (isFull) {
          stoppedAt = index.keyOf(slot)
          return false
        }
        slots.push(slot)
        links.push(link)
        this.#returned++
      }
      if (!this.#isCounted) this.#count++
      return !this.#isCounted || this.#returned < this.#limit
    }
    const next = this.#nextKey
    if (this.#selection?.sortOrder === 'DESCEND')
      index.walkBack(this.#firstKey, next === undefined ? this.#end : `${next}\0`, visit)
    else index.walk(next ?? this.#firstKey, this.#end, visit)
    if (stoppedAt === undefined) this.#isEnd = true
    else this.#nextKey = stoppedAt
    return isFull
  }
}
