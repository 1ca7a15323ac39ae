import type { LeaseId } from '../../base/ids.js'
import { KeyValue } from '../../wire/mvccpb.js'
import { NO_SLOT } from './key-index/key-index.js'
import { endBound } from './range/range-query.js'
import type { StoreEvent } from './store-event.js'
import type { StoreState } from './store-state.js'

/** Size and number of the live keys in the scanned part of a range. */
interface LiveRange {
  readonly bytes: number
  readonly keys: number
  /**
   * Size of the overwritten and deleted values that are not compacted yet. Tombstones are left out,
   * because a compaction at the current revision can keep them.
   */
  readonly historyBytes: number
  /** The first key that was not scanned; undefined if the scan is complete. */
  readonly next: string | undefined
}

/** Sizes of the protobuf fields of a row. A field that is zero or empty is omitted. */
function numberFieldBytes(value: number): number {
  let bytes = value === 0 ? 0 : 1
  for (let rest = value; rest > 0; rest = Math.floor(rest / 128)) bytes++
  return bytes
}
const bytesFieldBytes = (length: number): number => numberFieldBytes(length) + length
const leaseFieldBytes = (lease: LeaseId): number =>
  lease === 0n ? 0 : KeyValue.encode({ lease }).length

/**
 * Measures live keys by the size of their rows: key, value and up to 50 more bytes. The index has
 * these sizes, so no row is read.
 */
export class LiveBytes {
  readonly #state: StoreState

  constructor(state: StoreState) {
    this.#state = state
  }

  /** Size of one key; 0 if it is not live. */
  of(key: string): number {
    const { index } = this.#state
    const slot = index.slotOf(key)
    return slot === NO_SLOT ? 0 : index.chains.rowBytes(index.liveLink(slot))
  }

  /**
   * Size of a live key with another value or lease, and with its present revisions and version.
   * Undefined keeps the value or the lease. 0 if the key is not live.
   */
  ifReplaced(key: string, valueBytes: number | undefined, lease: LeaseId | undefined): number {
    const { index, attachments } = this.#state
    const slot = index.slotOf(key)
    if (slot === NO_SLOT || !index.isLive(slot)) return 0
    const link = index.liveLink(slot)
    const oldLease = attachments.leaseOf(slot)
    const leaseBytes = leaseFieldBytes(lease ?? oldLease)
    if (valueBytes === undefined)
      return index.chains.rowBytes(link) - leaseFieldBytes(oldLease) + leaseBytes
    const counters = [index.createRevision(slot), index.chains.main(link), index.version(slot)]
    const counterBytes = counters.reduce((sum, counter) => sum + numberFieldBytes(counter), 0)
    return bytesFieldBytes(key.length) + counterBytes + bytesFieldBytes(valueBytes) + leaseBytes
  }

  /** Size of the event's key before the event; 0 if it was not live. Call right after the event. */
  before({ key, modRevision, sub }: StoreEvent): number {
    const { index } = this.#state
    const slot = index.slotOf(key)
    return slot === NO_SLOT ? 0 : index.chains.rowBytes(index.visibleAt(slot, modRevision, sub))
  }

  /**
   * Measures the range [start, end), with `end` as in RangeQuery. Once it has visited `rowsMax`
   * rows, it does not start on another key.
   */
  within(start: string, end: string, rowsMax: number): LiveRange {
    const { index } = this.#state
    let [bytes, keys, historyBytes, rows] = [0, 0, 0, 0]
    let next: string | undefined
    index.walk(start, endBound(end), (slot) => {
      if (rows >= rowsMax) {
        next = index.keyOf(slot)
        return false
      }
      if (index.isLive(slot)) {
        bytes += index.chains.rowBytes(index.liveLink(slot))
        keys++
      }
      const history = index.historyOf(slot)
      rows += history.rowCount
      historyBytes += history.bytes
      return true
    })
    return { bytes, keys, historyBytes, next }
  }

  /**
   * Visits the live keys of such a range in order, each with its size. Returns the first key that
   * was not scanned, or undefined if the scan is complete.
   */
  visit(
    start: string,
    end: string,
    keysMax: number,
    onKey: (key: string, bytes: number) => void,
  ): string | undefined {
    const { index } = this.#state
    let seen = 0
    let next: string | undefined
    index.walk(start, endBound(end), (slot) => {
      if (seen++ === keysMax) {
        next = index.keyOf(slot)
        return false
      }
      if (index.isLive(slot)) onKey(index.keyOf(slot), index.chains.rowBytes(index.liveLink(slot)))
      return true
    })
    return next
  }
}
