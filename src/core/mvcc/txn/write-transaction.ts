import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { type LeaseId, NO_LEASE, type Revision, revision } from '../../../base/ids.js'
import { invariant } from '../../../base/invariant.js'
import { NO_SLOT } from '../key-index/key-index.js'
import { isWorthReferencing, LargeKeyValue } from '../large-key-value.js'
import {
  endBound,
  type RangeOutcome,
  type RangeQuery,
  type ReadAllowance,
  readRange,
  readRangeWithin,
} from '../range/range-query.js'
import { positionAfter, type ReadPosition } from '../range/read-position.js'
import { deleteEvent, LargePutEvent, type StoreEvent, type StoreEvents } from '../store-event.js'
import type { OpenTransaction, StoreState } from '../store-state.js'
import { encodeKeyValue, encodeTombstone } from '../stored-key-value.js'
import { ChangeList } from './change-list.js'

/** The result of a finished transaction. */
export interface TransactionResult {
  /** The store's revision now: one above the begin revision when there were changes. */
  readonly revision: Revision
  /** One event per change, in order. */
  readonly events: StoreEvents
}

/**
 * Changes that share one main revision. They are visible to this transaction's `range` immediately,
 * and to all readers after `end`. There is no rollback, so requests must be validated first.
 *
 * The backend receives the rows only at `end`. A flush, a snapshot or a crash while the transaction
 * is open therefore contains no part of it.
 */
export class WriteTransaction implements OpenTransaction {
  readonly #state: StoreState
  /** Revision of the store when the transaction began. */
  readonly beginRevision: number
  readonly #events: StoreEvent[] = []
  /** Replaces `#events` after a bulk deletion. */
  #list: ChangeList | undefined
  #isOpen = true
  /** Counters for `StoreCounts`. */
  #ranges = 0
  #puts = 0
  #deletes = 0
  #putBytes = 0

  constructor(state: StoreState) {
    this.#state = state
    this.beginRevision = state.currentRevision
  }

  /** Number of changes so far. */
  get changeCount(): number {
    return this.#list?.length ?? this.#events.length
  }

  /** The revision for a response header at this point in the transaction. */
  get revision(): Revision {
    return revision(this.changeCount === 0 ? this.beginRevision : this.beginRevision + 1)
  }

  /** This point in the transaction. It stays readable after the transaction has ended. */
  get position(): ReadPosition {
    const subEnd = this.changeCount
    return subEnd === 0 ? positionAfter(this.beginRevision) : { main: this.revision, subEnd }
  }

  get events(): StoreEvents {
    return this.#list ?? this.#events
  }

  rowAt(sub: number): Uint8Array | undefined {
    return (this.#list === undefined ? this.#events[sub] : this.#list.eventAt(sub))?.kv
  }

  /** Counts operations that delete a key or a range. */
  addDeletes(count: number): void {
    this.#deletes += count
  }

  /** Counts reads that were made for this transaction. */
  addRanges(count: number): void {
    this.#ranges += count
  }

  /** Reads a range; sees the changes made so far. */
  range(query: RangeQuery): RangeOutcome {
    invariant(this.#isOpen, 'a transaction is not read after its end')
    return readRange(this.#state, query, this.revision)
  }

  /** Like `range`, if the result fits the allowance; see `readRangeWithin`. */
  rangeWithin(query: RangeQuery, allowance: ReadAllowance): RangeOutcome | undefined {
    invariant(this.#isOpen, 'a transaction is not read after its end')
    return readRangeWithin(this.#state, query, this.revision, allowance)
  }

  /** Sets a key. A large value may be kept, and must never change. Returns the mod revision. */
  put(key: Uint8Array, value: Uint8Array, lease: LeaseId): Revision {
    invariant(this.#isOpen, 'a transaction is not written after its end')
    this.#puts++
    this.#putBytes += key.length + value.length
    const { index } = this.#state
    const name = latin1FromBytes(key)
    const main = this.beginRevision + 1
    const sub = this.changeCount
    const slot = index.put(name, main, sub)
    const createRevision = revision(index.createRevision(slot))
    const version = index.version(slot)
    const modRevision = revision(main)
    const keyValue = { key, createRevision, modRevision, version, value, lease }
    const kv = isWorthReferencing(value) ? new LargeKeyValue(keyValue) : encodeKeyValue(keyValue)
    index.setRowBytes(slot, kv.length)
    const isCreate = version === 1
    this.#add(
      kv instanceof LargeKeyValue
        ? new LargePutEvent({ key: name, modRevision, sub, isCreate }, kv)
        : { type: 'PUT', key: name, modRevision, sub, isCreate, kv },
    )
    this.#attachLease(name, slot, lease)
    return modRevision
  }

  /**
   * Deletes the first `keysMax` live keys of a range (see RangeQuery for `end`). Returns their
   * number.
   */
  deleteRange(key: string, end: string, keysMax = Number.POSITIVE_INFINITY): number {
    invariant(this.#isOpen, 'a transaction is not written after its end')
    const { index } = this.#state
    if (end === '') {
      const slot = index.slotOf(key)
      if (slot === NO_SLOT || !index.isLive(slot)) return 0
      this.#delete(key, slot)
      return 1
    }
    const slots = index.liveSlots(key, endBound(end), keysMax)
    this.#deleteSlots(slots)
    return slots.length
  }

  /** Deletes the live keys of these slots, in ascending key order. Each counts as one operation. */
  deleteSlots(slots: Uint32Array): void {
    invariant(this.#isOpen, 'a transaction is not written after its end')
    this.#deletes += slots.length
    this.#deleteSlots(slots)
  }

  /** Many keys are deleted in bulk. */
  #deleteSlots(slots: Uint32Array): void {
    const { attachments, index, rows } = this.#state
    if (rows.tombstones === undefined || slots.length < rows.tombstones.keysMin) {
      for (const slot of slots) this.#delete(index.keyOf(slot), slot)
      return
    }
    for (const slot of slots) attachments.detach(slot)
    const [main, sub] = [this.beginRevision + 1, this.changeCount]
    const valueBytes = index.deleteMany(slots, main, sub)
    this.#list ??= this.#listOfAll()
    this.#list.addTombstones({ main, sub, keys: index.keys.list(slots), valueBytes })
  }

  #listOfAll(): ChangeList {
    const list = new ChangeList()
    for (const event of this.#events) list.add(event)
    return list
  }

  /** Makes the changes visible to all readers. */
  end(): TransactionResult {
    invariant(this.#isOpen, 'a transaction ends once')
    this.#isOpen = false
    this.#appendRows()
    const now = this.revision
    this.#state.currentRevision = now
    this.#state.counts.add({
      ranges: this.#ranges,
      puts: this.#puts,
      deletes: this.#deletes,
      putBytes: this.#putBytes,
    })
    this.#state.transaction = undefined
    return { revision: now, events: this.events }
  }

  #appendRows(): void {
    const { rows } = this.#state
    const main = this.beginRevision + 1
    for (const part of this.#list?.parts ?? this.#events) {
      if ('keys' in part) rows.tombstones?.append(part, part.valueBytes)
      else if (part.type === 'PUT') rows.appendRow(main, part.sub, false, part.large ?? part.kv)
      else rows.appendRow(main, part.sub, true, encodeTombstone(part.key))
    }
  }

  #delete(key: string, slot: number): void {
    const { attachments, index } = this.#state
    const main = this.beginRevision + 1
    const sub = this.changeCount
    attachments.detach(slot)
    index.delete(key, slot, main, sub)
    this.#add(deleteEvent(key, { main, sub }))
  }

  #add(event: StoreEvent): void {
    if (this.#list === undefined) this.#events.push(event)
    else this.#list.add(event)
  }

  /** Attaches the key to `lease`, and detaches it from its previous lease. */
  #attachLease(key: string, slot: number, lease: LeaseId): void {
    const { attachments } = this.#state
    const old = attachments.leaseOf(slot)
    if (old === lease) return
    if (old !== NO_LEASE) attachments.detach(slot)
    if (lease !== NO_LEASE) attachments.attach(lease, key, slot)
  }
}
