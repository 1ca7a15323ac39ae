import { invariant } from '../../base/invariant.js'
import { keyHeads } from './key-heads.js'
import { endBound, type RangeQuery } from './range-query.js'
import { STORE_CLOSED, type StoreClosed } from './store-closed.js'
import type { Pin, StoreState } from './store-state.js'
import { withoutValue } from './stored-key-value.js'

/** Keys looked at in one stretch: less than a millisecond of the event loop. */
const KEYS_PER_SLICE = 2000

/** A part of a big range. */
export interface RangeSlice {
  /** Encoded KeyValues in key order; may be empty before the end. */
  readonly kvs: readonly Uint8Array[]
  /** Nothing follows; `count` of the cursor is then final. */
  readonly isEnd: boolean
}

/**
 * Reads a range in slices as of one revision, whatever is written meanwhile; what it reads is kept
 * from compaction until it is closed. It must be closed, and read on without waiting for slow
 * clients.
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
  /** Known from the start when the newest revision is read. */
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

  /** All keys of the range that live at the revision; final at the end only. */
  get count(): number {
    return this.#count
  }

  /**
   * Up to `kvsMax` further key-values; `done` is never called from inside. One call at a time. An
   * open cursor does not keep the backend open, since a slow client would block the installation of
   * a snapshot: any call may fail.
   */
  next(kvsMax: number, done: (slice: RangeSlice | StoreClosed) => void): void {
    invariant(!this.#isClosed, 'a closed range cursor is not read')
    if (this.#state.rows.isClosed) {
      this.#readRows([], () => done(STORE_CLOSED))
      return
    }
    const slots: number[] = []
    const links: number[] = []
    if (!this.#isEnd) this.#collect(kvsMax, slots, links)
    const isEnd = this.#isEnd
    if (this.#isKeysOnly) this.#readHeads(slots, links, (kvs) => done({ kvs, isEnd }))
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

  /** Key-values without their values: rows are read only for what the index does not have. */
  #readHeads(
    slots: readonly number[],
    links: readonly number[],
    done: (heads: readonly Uint8Array[]) => void,
  ): void {
    const heads = keyHeads(this.#state, { slots, links })
    this.#readRows(
      links.filter((_, at) => heads[at] === undefined),
      (values) => {
        let next = 0
        done(heads.map((head) => head ?? withoutValue(values[next++] as Uint8Array)))
      },
    )
  }

  /** Goes back to the first key: the same key-values follow once more. Only at the end. */
  rewind(): void {
    invariant(this.#isEnd, 'a range is read to its end before it is read again')
    this.#nextKey = this.#firstKey
    this.#returned = 0
    if (!this.#isCounted) this.#count = 0
    this.#isEnd = false
  }

  /** Lets compaction go on. Safe to call more than once. */
  close(): void {
    this.#isClosed = true
    this.#state.unpin(this.#pin)
  }

  #collect(kvsMax: number, slots: number[], links: number[]): void {
    const { index } = this.#state
    let looked = 0
    let stoppedAt: string | undefined
    index.walk(this.#nextKey, this.#end, (key, slot) => {
      if (looked++ >= KEYS_PER_SLICE || links.length >= kvsMax) {
        stoppedAt = key
        return false
      }
      const link = index.seenAt(slot, this.#at)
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
