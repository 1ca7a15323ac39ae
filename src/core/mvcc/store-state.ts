import { invariant } from '../../base/invariant.js'
import { KeyIndex } from './key-index/key-index.js'
import type { HashSeed } from './key-index/slot-table.js'
import type { LeaseAttachments } from './lease-attachments.js'
import type { RowStore } from './rows.js'
import { StoreCounts } from './store-counts.js'
import type { StoreEvents } from './store-event.js'

/** What etcd reports as the compacted revision of a store that never was compacted. */
export const NEVER_COMPACTED = -1

/** A reader that needs every revision above `above` to stay until it ends. */
export interface Pin {
  readonly above: number
  /** Whether watchers may read the events that it protects, even after their compaction. */
  readonly keepsEvents: boolean
  /**
   * Undefined while the member sets the pace of the read. Otherwise, whether the client has read
   * since the last `revokePins`, or is waiting for the member.
   */
  client: 'active' | 'idle' | 'waiting' | undefined
  /** Whether the reader sends a response, rather than the events of a watcher. */
  isResponse?: boolean
  /**
   * Called while a compaction waits for this reader. Returns true if the reader will finish without
   * waiting for its client.
   */
  tryFinish?: () => boolean
}

/** The client-paced readers to end. `idle` includes the responses that show no progress. */
export type RevokedReaders = 'idle-watchers' | 'idle' | 'all'

/** A write transaction that has not ended. The key index has its changes, the backend does not. */
export interface OpenTransaction {
  /** One above the store's revision if there are changes. */
  readonly revision: number
  /** The changes so far. */
  readonly events: StoreEvents
  /** The row of the put with this sub revision. */
  rowAt(sub: number): Uint8Array | undefined
}

/** State shared by the parts of the MVCC store. Internal to src/core/mvcc. */
export class StoreState {
  /** Replaced only by `MvccStore.discardIndex`. */
  index: KeyIndex
  readonly rows: RowStore
  readonly attachments: LeaseAttachments
  readonly counts = new StoreCounts()
  /** Main revision of the newest change; 1 when there was none. */
  currentRevision = 1
  /** Reads below this revision fail; -1 = never compacted. */
  compactedRevision = NEVER_COMPACTED
  /** Revision of the last finished physical compaction. */
  finishedCompactRevision = NEVER_COMPACTED
  /**
   * Whether some rows refer to leases that were missing at startup. Only the rows have those ids.
   */
  hasLostLeases = false
  transaction: OpenTransaction | undefined = undefined
  readonly #pins = new Set<Pin>()

  constructor(
    options: Readonly<{ rows: RowStore; attachments: LeaseAttachments; hashSeed?: HashSeed }>,
  ) {
    this.index = new KeyIndex(options.hashSeed)
    this.rows = options.rows
    this.attachments = options.attachments
    this.attachments.useKeys(this.index.keys)
  }

  /** The revision that the live keys of the index belong to. Only its writer may read it. */
  get indexRevision(): number {
    return this.transaction?.revision ?? this.currentRevision
  }

  /** The value of a row that the index says exists. */
  storedValue(link: number): Uint8Array {
    const { chains } = this.index
    const value = this.#row(chains.main(link), chains.sub(link))
    invariant(
      value !== undefined,
      'a revision in the index has a row',
      () => `revision ${chains.main(link)}.${chains.sub(link)}`,
    )
    return value
  }

  /** The values of many such rows. With `mayStop`, only the first ones if the disk is slow. */
  storedValues(links: readonly number[], mayStop = false): Uint8Array[] {
    const { rows } = this
    const { mains, subs } = this.index.chains.revisionsOf(links)
    const values: Uint8Array[] = []
    for (let at = 0; at < mains.length; at++) {
      if (mayStop && rows.isReadBudgetSpent === true) break
      const value = this.#row(mains[at] as number, subs[at] as number)
      invariant(value !== undefined, 'a revision in the index has a row')
      values.push(value)
    }
    return values
  }

  #row(main: number, sub: number): Uint8Array | undefined {
    return main > this.currentRevision ? this.transaction?.rowAt(sub) : this.rows.getRow(main, sub)
  }

  pin(above: number, keepsEvents = false): Pin {
    const pin: Pin = { above, keepsEvents, client: undefined }
    this.#pins.add(pin)
    return pin
  }

  unpin(pin: Pin): void {
    this.#pins.delete(pin)
  }

  hasPin(pin: Pin): boolean {
    return this.#pins.has(pin)
  }

  /** Removes pins of client-paced reads that block a compaction at `main`. Returns their number. */
  revokePins(main: number, which: RevokedReaders): number {
    const before = this.#pins.size
    for (const pin of this.#pins) {
      if (pin.client === undefined || pin.above >= main || pin.tryFinish?.() === true) continue
      const isIdle = pin.client === 'idle' && (which === 'idle' || pin.isResponse !== true)
      if (which === 'all' || isIdle) this.#pins.delete(pin)
      else if (pin.client === 'active') pin.client = 'idle'
    }
    return before - this.#pins.size
  }

  /** Number of chunked reads in progress. */
  get pinCount(): number {
    return this.#pins.size
  }

  /** Whether watchers may read this revision and all later ones. */
  isWatchable(main: number): boolean {
    if (main >= this.compactedRevision) return true
    for (const pin of this.#pins) if (pin.keepsEvents && pin.above <= main) return true
    return false
  }

  /** Whether a reader still needs what a compaction at `main` removes. */
  isPinnedBelow(main: number): boolean {
    for (const pin of this.#pins) if (pin.above < main) return true
    return false
  }
}
