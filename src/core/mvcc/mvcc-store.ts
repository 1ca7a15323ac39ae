import { type LeaseId, type Revision, revision } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { Compaction, compactionMeta } from './compaction.js'
import { type EventsOutcome, readEvents } from './events-since.js'
import { hasLiveKey, type KeyValueHash } from './hash-kv.js'
import { HashRuns } from './hash-runs.js'
import { IndexPartReader, IndexPartWriter } from './index-parts.js'
import { NO_SLOT } from './key-index.js'
import type { LeaseAttachments } from './lease-attachments.js'
import { LiveBytes } from './live-bytes.js'
import { RangeCursor } from './range-cursor.js'
import {
  type KeysPage,
  type RangeOutcome,
  type RangeQuery,
  type ReadFailure,
  readableRevision,
  readKeysPage,
  readRange,
} from './range-query.js'
import { type ReadIndex, readRow } from './read-index.js'
import type { IndexedRows, IndexParts, RestoreTarget } from './restore-target.js'
import { readMain } from './row-key.js'
import type { Row, RowStore } from './rows.js'
import type { HashSeed } from './slot-table.js'
import { STORE_CLOSED } from './store-closed.js'
import type { StoreCounts } from './store-counts.js'
import type { StoreEvent } from './store-event.js'
import { NEVER_COMPACTED, StoreState } from './store-state.js'
import { WriteTransaction } from './write-transaction.js'

export interface MvccStoreOptions {
  readonly rows: RowStore
  readonly attachments: LeaseAttachments
  /**
   * Whether compaction keeps a tombstone exactly at its revision, as etcd does since 3.5.16 and
   * 3.4.34; older ones remove it. HashKV is the same either way, so mixed clusters agree. Default
   * true.
   */
  readonly keepsTombstoneAtRevision?: boolean
  /**
   * Whether each compaction hashes the rows before it removes any, so that HashKV at exactly the
   * compacted revision answers as etcd 3.5 does. Costs a scan of the rows in slices. Default true.
   */
  readonly hashesCompactions?: boolean
  /**
   * Random words, so that clients cannot choose keys that collide in the index. Seen nowhere.
   * Default fixed ones.
   */
  readonly hashSeed?: HashSeed
}

/** HashKV's answer. */
export interface HashKvResult extends KeyValueHash {
  readonly kind: 'hash'
  readonly currentRevision: Revision
}

/**
 * The multi-version store: all revisions of all keys since the last compaction. The index of keys
 * is in memory, values are rows behind `RowStore`. Synchronous, except where a result comes through
 * a callback. Once the backend closes, every read fails with `STORE_CLOSED`.
 */
export class MvccStore implements RestoreTarget {
  readonly #state: StoreState
  readonly #compaction: Compaction
  readonly #hashes: HashRuns
  /** What living keys take. */
  readonly liveBytes: LiveBytes
  #transaction: WriteTransaction | undefined
  /** Leases of living keys, while rows are being restored. */
  #restoredLeases = new Map<string, LeaseId>()
  /** Reads the parts of a kept index. */
  #partReader: IndexPartReader | undefined

  constructor(options: MvccStoreOptions) {
    this.#state = new StoreState(options)
    this.#hashes = new HashRuns(this.#state)
    this.liveBytes = new LiveBytes(this.#state)
    this.#compaction = new Compaction(this.#state, {
      keepsTombstoneAtRevision: options.keepsTombstoneAtRevision ?? true,
      hashesRows: options.hashesCompactions ?? true,
    })
  }

  /** Main revision of the newest change; 1 for an empty store. */
  get currentRevision(): Revision {
    return revision(this.#state.currentRevision)
  }

  /** Readers below this are refused; -1 when there never was a compaction. */
  get compactedRevision(): Revision {
    return revision(this.#state.compactedRevision)
  }

  /** Up to here compactions were carried out; -1 = never. A physical compaction waits for this. */
  get finishedCompactRevision(): Revision {
    return revision(this.#state.finishedCompactRevision)
  }

  /**
   * What was done. Transactions add themselves; the caller that answers a range adds that, since
   * `range` serves other ends too.
   */
  get counts(): StoreCounts {
    return this.#state.counts
  }

  /** Whether the backend is closed or closing. */
  get isClosed(): boolean {
    return this.#state.rows.isClosed === true
  }

  /** Keys that live now. */
  get liveKeyCount(): number {
    return this.#state.index.liveCount
  }

  /** Reads in slices that have not ended. */
  get openReadCount(): number {
    return this.#state.pinCount
  }

  /** Revisions that the index holds, tombstones included. */
  get revisionCount(): number {
    return this.#state.index.chains.count
  }

  /**
   * Takes over one row of bucket `key`; rows come in revision order, before `finishRestore`. False
   * when a part of the kept index had it.
   */
  restoreRow(row: Row): boolean {
    return readRow(this.#state, this.#restoredLeases, row)
  }

  /** Takes over an index that all rows were read into, instead of the rows. */
  restoreIndex(read: ReadIndex): void {
    this.#state.replaceIndex(read)
    this.#restoredLeases = read.leases
  }

  /**
   * Takes over a part of the index that `indexParts` of an earlier run wrote; see RestoreTarget.
   */
  restoreIndexPart(part: Uint8Array, lastMain: number, rows: IndexedRows): boolean {
    const state = this.#state
    state.currentRevision = Math.max(state.currentRevision, lastMain)
    this.#partReader ??= new IndexPartReader(state, this.#restoredLeases)
    return this.#partReader.read(part, rows)
  }

  forgetIndexParts(): void {
    this.#state.forgetIndex()
    this.#partReader = undefined
    this.#restoredLeases.clear()
  }

  /**
   * The index in compact form, keys in order with their revisions and leases: about 20 bytes a key
   * beside its name. The store may change between two parts.
   */
  indexParts(revisionsMax: number): IndexParts | undefined {
    if (this.#state.hasLostLeases) return undefined
    return new IndexPartWriter(this.#state, revisionsMax)
  }

  /**
   * Ends the restore: reads how far compactions got, hangs keys on their leases (which must exist
   * by now), and resumes a compaction that a restart cut off. One that was finished is carried out
   * again when rows are there that it removed: whatever brought them back, they go.
   */
  finishRestore(): void {
    const state = this.#state
    state.index.endRestore()
    this.#partReader = undefined
    const finished = state.rows.getMeta(compactionMeta.finished)
    const scheduled = state.rows.getMeta(compactionMeta.scheduled)
    if (finished !== undefined) {
      state.finishedCompactRevision = readMain(finished)
      state.compactedRevision = state.finishedCompactRevision
    }
    const pending = scheduled === undefined ? NEVER_COMPACTED : readMain(scheduled)
    state.currentRevision = Math.max(state.currentRevision, state.compactedRevision, pending)
    for (const [key, lease] of this.#restoredLeases) {
      state.attachments.attach(lease, key)
      state.hasLostLeases ||= state.attachments.leaseOf(key) !== lease
    }
    this.#restoredLeases.clear()
    const { firstRewriteMain } = state.index
    const areRowsBack = firstRewriteMain !== 0 && firstRewriteMain <= state.compactedRevision
    if (pending <= state.compactedRevision && !areRowsBack) return
    state.compactedRevision = Math.max(pending, state.compactedRevision)
    this.#compaction.schedule(state.compactedRevision, undefined)
  }

  /** Reads a range at once. For more than some thousand keys use `openRange`. */
  range(query: RangeQuery): RangeOutcome {
    if (this.isClosed) return STORE_CLOSED
    return readRange(this.#state, query, this.#state.currentRevision)
  }

  /**
   * Reads the keys of a range (not a single one) without their values, for an answer of at most
   * `bytesMax`. Undefined when it would have more, or needs rows: `range` gives those.
   */
  keysPage(query: RangeQuery, bytesMax: number): KeysPage | ReadFailure | undefined {
    if (this.isClosed) return STORE_CLOSED
    return readKeysPage(this.#state, query, bytesMax)
  }

  /**
   * Gives what `read` does, unless its ranges have more bytes together: undefined then. Single keys
   * do not count.
   */
  readWithin<Result>(bytesMax: number, read: () => Result): Result | undefined {
    const room = { bytes: bytesMax }
    this.#state.readRoom = room
    try {
      const result = read()
      return room.bytes < 0 ? undefined : result
    } finally {
      this.#state.readRoom = undefined
    }
  }

  /** Reads a range (not a single key) in slices. */
  openRange(query: RangeQuery): RangeCursor | ReadFailure {
    if (this.isClosed) return STORE_CLOSED
    const at = readableRevision(this.#state, query.revision ?? 0, this.#state.currentRevision)
    return typeof at === 'number' ? new RangeCursor(this.#state, query, at) : at
  }

  /** How many keys of the range live now; O(log n). `end` as in RangeQuery. */
  countNow(key: string, end: string): number {
    // From the index alone, so it is right in a closed store too.
    const state = this.#state
    const outcome = readRange(state, { key, end, isCountOnly: true }, state.currentRevision)
    return outcome.kind === 'range' ? outcome.count : 0
  }

  /** Begins the one write transaction that can be open. End it in the same stretch. */
  begin(): WriteTransaction {
    invariant(this.#transaction === undefined, 'one write transaction at a time')
    this.#transaction = new WriteTransaction(this.#state, () => {
      this.#transaction = undefined
    })
    return this.#transaction
  }

  /**
   * What the key was before the event; undefined when it did not live or was compacted away.
   * Encoded.
   */
  prevKv(event: StoreEvent): Uint8Array | undefined {
    const before = event.modRevision - 1
    if (event.isCreate || before < this.#state.compactedRevision) return undefined
    const slot = this.#state.index.slotOf(event.key)
    const link = slot === NO_SLOT ? 0 : this.#state.index.seenAt(slot, before)
    if (link === 0) return undefined
    const { chains } = this.#state.index
    return this.#state.rows.getRow(chains.main(link), chains.sub(link))
  }

  /**
   * Events of `from` to `to` (both included), at most `revisionsMax` revisions and about `bytesMax`
   * bytes, at least one whole revision. `done` may come at once when nothing can be read, later
   * otherwise.
   */
  eventsSince(
    wanted: Readonly<{ from: number; to: number; revisionsMax: number; bytesMax?: number }>,
    done: (outcome: EventsOutcome) => void,
  ): void {
    if (this.isClosed) done(STORE_CLOSED)
    else if (wanted.from < this.#state.compactedRevision) {
      done({ kind: 'compacted', compactRevision: this.compactedRevision })
    } else readEvents(this.#state, wanted, done)
  }

  /**
   * Makes everything that no reader at `wanted` or later sees unreachable, at once; `compactSome`
   * then frees it. Returns why not, or undefined when it was accepted.
   */
  compact(wanted: number): 'COMPACTED' | 'FUTURE_REVISION' | undefined {
    const state = this.#state
    if (wanted <= state.compactedRevision) return 'COMPACTED'
    if (wanted > state.currentRevision) return 'FUTURE_REVISION'
    const previous = state.compactedRevision
    state.compactedRevision = wanted
    this.#compaction.schedule(wanted, previous)
    return undefined
  }

  /** Rows that compactions have freed since the start. */
  get freedRowCount(): number {
    return this.#compaction.freedRowCount
  }

  /** Whether `compactSome` has, or will have, something to do. */
  get isCompacting(): boolean {
    return this.#compaction.isPending
  }

  /**
   * Frees up to about `rowsMax` rows; 'waiting' = readers have to end first, ask again in some
   * milliseconds.
   */
  compactSome(rowsMax: number): 'more' | 'done' | 'waiting' {
    return this.#compaction.some(rowsMax)
  }

  /**
   * Whether hashes at this revision can be compared with those of other members. Where no key is
   * left, etcd's depend on how far a compaction has got, except those that one left behind.
   */
  isHashComparable(wanted: number): boolean {
    const at = wanted <= 0 ? this.#state.currentRevision : wanted
    if (this.#state.currentRevision === 1 || this.#compaction.hashAt(at) !== undefined) return true
    return hasLiveKey(this.#state, at)
  }

  /** What compactions of this run hashed, the newest first: to compare with other members. */
  compactionHashes(): readonly KeyValueHash[] {
    return this.#compaction.hashes()
  }

  /**
   * etcd's HashKV at a revision (0 = the current one), computed in slices; `done` never comes from
   * inside.
   */
  hashKv(wanted: number, done: (outcome: HashKvResult) => void): ReadFailure | undefined {
    if (this.isClosed) return STORE_CLOSED
    const state = this.#state
    const currentRevision = this.currentRevision
    // A compaction leaves its hash, which is known even when a later one removed the rows.
    const known = wanted > 0 ? this.#compaction.hashAt(wanted) : undefined
    if (known !== undefined) {
      state.rows.getRows([], [], () => done({ kind: 'hash', ...known, currentRevision }))
      return undefined
    }
    if (wanted > 0 && wanted < state.compactedRevision) return { kind: 'failed', code: 'COMPACTED' }
    if (wanted > state.currentRevision) return { kind: 'failed', code: 'FUTURE_REVISION' }
    const at = wanted <= 0 ? state.currentRevision : wanted
    this.#hashes.ask({ revision: at, compactRevision: state.compactedRevision }, (hash) => {
      done({ kind: 'hash', ...hash, currentRevision })
    })
    return undefined
  }
}
