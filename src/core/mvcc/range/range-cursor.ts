import { invariant } from '../../../base/invariant.js'
import { STORE_CLOSED, type StoreClosed } from '../store-closed.js'
import type { Pin, StoreState } from '../store-state.js'
import { withoutValue } from '../stored-key-value.js'
import { encodeKeysOnly } from './keys-only.js'
import { endBound, type RangeQuery } from './range-query.js'

/** Keys visited in one step, which blocks the event loop for less than 1 ms. */
const KEYS_PER_CHUNK = 2000

/** A chunk of a large range. */
export interface RangeChunk {
  /** Encoded KeyValues in key order; may be empty before the end. */
  readonly kvs: readonly Uint8Array[]
  /** Nothing follows; `count` of the cursor is then final. */
  readonly isEnd: boolean
}

/**
 * Reads a range in chunks as of one revision, regardless of concurrent writes. It holds back
 * compaction of that revision until it is closed, so it must be closed and should be read without
 * waiting for slow clients.
 */
export class RangeCursor {
  readonly #state: StoreState
  readonly #end: string | undefined
  readonly #at: number
  readonly #limit: number
  readonly #isKeysOnly: boolean
  readonly #pin: Pin
  /** The store's revision when the cursor was opened. */
  readonly revision: number
  readonly #firstKey: string
  #nextKey: string
  #returned = 0
  #count = 0
  /** Whether the count is known in advance, which is the case at the newest revision. */
  readonly #isCounted: boolean
  #isEnd = false
  #isClosed = false

  constructor(state: StoreState, query: RangeQuery, at: number) {
    invariant(query.end !== '', 'a single key needs no cursor')
    this.#state = state
    this.#end = endBound(query.end)
    this.#at = at
    const limit = query.limit ?? 0
    this.#limit = limit > 0 ? limit : Number.POSITIVE_INFINITY
    this.#isKeysOnly = query.isKeysOnly === true
    this.#pin = state.pin(at)
    this.revision = state.currentRevision
    this.#firstKey = query.key
    this.#nextKey = query.key
    this.#isCounted = at === state.currentRevision
    if (this.#isCounted) this.#count = state.index.countLive(query.key, this.#end)
  }

  /** Number of live keys in the range at the revision. Final only at the end. */
  get count(): number {
    return this.#count
  }

  /**
   * Reads up to `kvsMax` more key-values. `done` is never called synchronously. One call at a time.
   * An open cursor does not keep the backend open, since a slow client would block the installation
   * of a snapshot: any call may fail.
   */
  next(kvsMax: number, done: (chunk: RangeChunk | StoreClosed) => void): void {
    invariant(!this.#isClosed, 'a closed range cursor is not read')
    if (this.#state.rows.isClosed) {
      this.#readRows([], () => done(STORE_CLOSED))
      return
    }
    const slots: number[] = []
    const links: number[] = []
    if (!this.#isEnd) this.#collect(kvsMax, slots, links)
    const isEnd = this.#isEnd
    if (this.#isKeysOnly) this.#readKeysOnly(slots, links, (kvs) => done({ kvs, isEnd }))
    else this.#readRows(links, (kvs) => done({ kvs, isEnd }))
  }

  #readRows(links: readonly number[], done: (values: readonly Uint8Array[]) => void): void {
    const { index, rows } = this.#state
    const { mains, subs } = index.chains.revisionsOf(links)
    rows.getRows(mains, subs, (values) => {
      done(
        values.map((value) => {
          invariant(value !== undefined, 'a revision in the index has a row')
          return value
        }),
      )
    })
  }

  /**
   * Reads key-values without their values. Rows are read only where the index lacks the metadata.
   */
  #readKeysOnly(
    slots: readonly number[],
    links: readonly number[],
    done: (indexed: readonly Uint8Array[]) => void,
  ): void {
    const indexed = encodeKeysOnly(this.#state, { slots, links })
    this.#readRows(
      links.filter((_, at) => indexed[at] === undefined),
      (values) => {
        let next = 0
        done(indexed.map((kv) => kv ?? withoutValue(values[next++] as Uint8Array)))
      },
    )
  }

  /** Restarts at the first key, to read the same key-values again. Allowed only at the end. */
  rewind(): void {
    invariant(this.#isEnd, 'a range is read to its end before it is read again')
    this.#nextKey = this.#firstKey
    this.#returned = 0
    if (!this.#isCounted) this.#count = 0
    this.#isEnd = false
  }

  /** Unblocks compaction. Safe to call more than once. */
  close(): void {
    this.#isClosed = true
    this.#state.unpin(this.#pin)
  }

  #collect(kvsMax: number, slots: number[], links: number[]): void {
    const { index } = this.#state
    let visited = 0
    let stoppedAt: string | undefined
    index.walk(this.#nextKey, this.#end, (key, slot) => {
      if (visited++ >= KEYS_PER_CHUNK || links.length >= kvsMax) {
        stoppedAt = key
        return false
      }
      const link = index.visibleAt(slot, this.#at)
      if (link === 0) return true
      if (!this.#isCounted) this.#count++
      if (this.#returned < this.#limit) {
        slots.push(slot)
        links.push(link)
        this.#returned++
      }
      return !this.#isCounted || this.#returned < this.#limit
    })
    if (stoppedAt === undefined) this.#isEnd = true
    else this.#nextKey = stoppedAt
  }
}
