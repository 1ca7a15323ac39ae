import { ownedBytes } from '../../base/bytes/owned-bytes.js'
import { SLAB_ITEM_BYTES_MAX, SlabAllocator } from '../../base/bytes/slab.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import { kvBytes, type StoreEvent } from '../../core/mvcc/store-event.js'
import { SharedEvent } from './shared-event.js'
import { CATCH_UP_BYTES_MAX, EVENT_OBJECT_BYTES } from './watch-limits.js'

/** The array is compacted once this many dropped slots have accumulated at its front. */
const SLACK_MAX = 1_024

interface Transaction {
  readonly revision: number
  readonly events: readonly StoreEvent[]
  readonly bytes: number
}

const DROPPED: Transaction = { revision: 0, events: [], bytes: 0 }

/**
 * The newest transactions, buffered while any watcher is unsynced. A watcher that has read the MVCC
 * store up to this buffer takes the rest from memory in one step; otherwise it would chase a store
 * that advances during each read. Holds at most what fits in one response; older events are
 * dropped. It keeps no encoded event, which would share a slab with the responses of a catch-up.
 */
export class RecentEvents {
  readonly #revisionsMax: number
  #slabs = new SlabAllocator()
  #transactions: Transaction[] = []
  #first = 0
  #bytes = 0
  #coversFrom = Number.POSITIVE_INFINITY

  constructor(revisionsMax: number) {
    this.#revisionsMax = revisionsMax
  }

  /** Every transaction from this revision on is buffered; Infinity while buffering is off. */
  get coversFrom(): number {
    return this.#coversFrom
  }

  get isKeeping(): boolean {
    return this.#coversFrom !== Number.POSITIVE_INFINITY
  }

  /** Starts buffering at `revision`, unless buffering is already on. */
  start(revision: number): void {
    if (!this.isKeeping) this.#coversFrom = revision
  }

  /** Clears the buffer and stops buffering. */
  stop(): void {
    this.#slabs = new SlabAllocator()
    this.#transactions = []
    this.#first = 0
    this.#bytes = 0
    this.#coversFrom = Number.POSITIVE_INFINITY
  }

  /** Adds the newest transaction, and drops the oldest ones while a limit is exceeded. */
  add(revision: number, events: readonly SharedEvent[]): void {
    let bytes = 0
    const kept = events.map(({ event }) => {
      bytes += kvBytes(event) + EVENT_OBJECT_BYTES
      if (event.large !== undefined) return event
      const { type, key, modRevision, sub, isCreate, kv } = event
      const owned = kv.length > SLAB_ITEM_BYTES_MAX ? ownedBytes(kv) : this.#slabs.copy(kv)
      return { type, key, modRevision, sub, isCreate, kv: owned }
    })
    this.#transactions.push({ revision, events: kept, bytes })
    this.#bytes += bytes
    while (this.#isOverLimit()) this.#dropOldest()
  }

  /** All events from the revision on, in order. */
  since(revision: number): SharedEvent[] {
    const events: SharedEvent[] = []
    for (let at = this.#first; at < this.#transactions.length; at++) {
      const transaction = this.#transactions[at] as Transaction
      if (transaction.revision < revision) continue
      for (const event of transaction.events) events.push(new SharedEvent(event))
    }
    return events
  }

  #isOverLimit(): boolean {
    const count = this.#transactions.length - this.#first
    if (count > this.#revisionsMax) return true
    return this.#bytes > threshold('watch/catch-up-bytes', CATCH_UP_BYTES_MAX) && count > 0
  }

  #dropOldest(): void {
    const oldest = this.#transactions[this.#first] as Transaction
    this.#transactions[this.#first++] = DROPPED
    this.#bytes -= oldest.bytes
    this.#coversFrom = oldest.revision + 1
    if (this.#first < threshold('watch/recent-slack', SLACK_MAX)) return
    this.#transactions.splice(0, this.#first)
    this.#first = 0
  }
}
