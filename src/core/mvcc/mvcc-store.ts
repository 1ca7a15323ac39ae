import type { PooledBuffer } from '../../base/bytes/buffer-pool.js'
import { NO_LEASE, type Revision, revision } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Compare } from '../../wire/rpc.js'
import { Compaction, compactionMeta, type HistoryListener } from './compaction.js'
import { type EventsOutcome, type EventsWanted, readEvents } from './events-since.js'
import { hasLiveKey, type KeyValueHash } from './hash-kv.js'
import { InflightHashes } from './inflight-hashes.js'
import type { HistorySizes } from './key-index/history-sizes.js'
import { KeyIndex } from './key-index/key-index.js'
import type { HashSeed } from './key-index/slot-table.js'
import type { LeaseAttachments } from './lease-attachments.js'
import { LiveBytes } from './live-bytes.js'
import { readPooledKey, readPooledRow } from './pooled-rows.js'
import { PreviousReadBudget } from './previous-read-budget.js'
import { type PreviousDone, previousLink, readPrevious } from './previous-values.js'
import { CompactionHold } from './range/compaction-hold.js'
import { RangeCursor } from './range/range-cursor.js'
import {
  endBound,
  type KeysPage,
  type RangeOutcome,
  type RangeQuery,
  type ReadAllowance,
  type ReadFailure,
  readableRevision,
  readKeysPage,
  readRange,
  readRangeWithin,
} from './range/range-query.js'
import { positionAfter, type ReadPosition } from './range/read-position.js'
import { readMain } from './row-key.js'
import type { RestoreTarget, Row, RowStore } from './rows.js'
import { STORE_CLOSED } from './store-closed.js'
import type { StoreCounts } from './store-counts.js'
import type { StoreEvent, StoreEvents } from './store-event.js'
import { NEVER_COMPACTED, type RevokedReaders, StoreState } from './store-state.js'
import { readStoredMetadata } from './stored-key-value.js'
import { Comparisons } from './txn/txn-compare.js'
import { WriteTransaction } from './txn/write-transaction.js'

interface MvccStoreOptions {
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
   * compacted revision equals that of etcd 3.5. Costs a chunked scan of the rows. Default true.
   */
  readonly hashesCompactions?: boolean
  /**
   * A random seed, so that clients cannot choose keys that collide in the index. It affects no
   * result. Default: a fixed seed.
   */
  readonly hashSeed?: HashSeed
}

/** The result of HashKV. */
export interface HashKvResult extends KeyValueHash {
  readonly kind: 'hash'
  readonly currentRevision: Revision
}

/**
 * The MVCC store: all revisions of all keys since the last compaction. The key index is in memory,
 * and the values are rows in a `RowStore`. Methods are synchronous unless they take a callback.
 * Once the backend closes, every read fails with `STORE_CLOSED`.
 */
export class MvccStore implements RestoreTarget {
  readonly #state: StoreState
  readonly #compaction: Compaction
  readonly #hashes: InflightHashes
  /** Sizes of live keys. */
  readonly liveBytes: LiveBytes
  /** The slots of the live keys whose lease does not exist, while rows are being restored. */
  readonly #keysOfLostLeases = new Set<number>()
  readonly #previousReads = new PreviousReadBudget((task) => this.#state.rows.defer(task))

  constructor(options: MvccStoreOptions) {
    this.#state = new StoreState(options)
    this.#hashes = new InflightHashes(this.#state)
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

  /** Reads below this revision fail; -1 if the store was never compacted. */
  get compactedRevision(): Revision {
    return revision(this.#state.compactedRevision)
  }

  /** Revision of the last finished compaction; -1 if none. A physical compaction waits for this. */
  get finishedCompactRevision(): Revision {
    return revision(this.#state.finishedCompactRevision)
  }

  /**
   * Operation counters. Transactions update them automatically. A caller that serves a range
   * request must count it, because `range` also has internal uses.
   */
  get counts(): StoreCounts {
    return this.#state.counts
  }

  /** Whether the backend is closed or closing. */
  get isClosed(): boolean {
    return this.#state.rows.isClosed === true
  }

  /** See `RowStore.isReadBudgetSpent` and `PreviousReadBudget`. */
  get isReadBudgetSpent(): boolean {
    return this.#previousReads.isSpent || this.#state.rows.isReadBudgetSpent === true
  }

  /** Number of live keys. */
  get liveKeyCount(): number {
    return this.#state.index.liveCount
  }

  /** Memory that the names of the indexed keys take outside the JavaScript heap, bytes. */
  get keyMemoryBytes(): number {
    return this.#state.index.keys.allocatedBytes
  }

  /** Number of chunked reads in progress. */
  get openReadCount(): number {
    return this.#state.pinCount
  }

  /** Revisions that the index holds, tombstones included. */
  get revisionCount(): number {
    return this.#state.index.revisionCount
  }

  /**
   * Restores one row of bucket `key`, and attaches its key to its lease, which must exist by now.
   * Rows arrive in revision order, before `finishRestore`.
   */
  restoreRow({ main, sub, isTombstone, value }: Row, bytes: number): void {
    const state = this.#state
    invariant(main >= state.currentRevision || main <= 1, 'rows are restored in revision order')
    state.currentRevision = Math.max(state.currentRevision, main)
    const { key, createRevision, version: stored, lease } = readStoredMetadata(value)
    // A row without content only raises the revision (etcdutl snapshot restore --bump-revision).
    const version = isTombstone ? 0 : Math.max(1, stored)
    const slot = state.index.restore(key, { main, sub, createRevision, version, bytes })
    const wanted = isTombstone ? NO_LEASE : lease
    if (wanted !== NO_LEASE) state.attachments.attach(wanted, key, slot)
    const attached = state.attachments.leaseOf(slot)
    if (attached !== wanted && attached !== NO_LEASE) state.attachments.detach(slot)
    if (attached !== wanted && wanted !== NO_LEASE) this.#keysOfLostLeases.add(slot)
    else if (this.#keysOfLostLeases.size > 0) this.#keysOfLostLeases.delete(slot)
  }

  /**
   * Completes the restore: reads the compaction progress, and resumes an interrupted compaction. A
   * finished compaction is repeated if rows that it removed are present again, for whatever reason.
   */
  finishRestore(): void {
    const state = this.#state
    state.index.endRestore()
    const finished = state.rows.getMeta(compactionMeta.finished)
    const scheduled = state.rows.getMeta(compactionMeta.scheduled)
    if (finished !== undefined) {
      state.finishedCompactRevision = readMain(finished)
      state.compactedRevision = state.finishedCompactRevision
    }
    const pending = scheduled === undefined ? NEVER_COMPACTED : readMain(scheduled)
    state.currentRevision = Math.max(state.currentRevision, state.compactedRevision, pending)
    state.hasLostLeases = this.#keysOfLostLeases.size > 0
    this.#keysOfLostLeases.clear()
    const { firstRewriteMain } = state.index
    const hasCompactedRows = firstRewriteMain !== 0 && firstRewriteMain <= state.compactedRevision
    if (pending <= state.compactedRevision && !hasCompactedRows) return
    state.compactedRevision = Math.max(pending, state.compactedRevision)
    this.#compaction.schedule(state.compactedRevision, undefined)
  }

  /** Releases the memory of a closed store that is being replaced. It then counts no keys. */
  discardIndex(): void {
    invariant(this.isClosed, 'only a closed store discards its index')
    this.#state.index = new KeyIndex()
  }

  /** Reads a range synchronously. For more than a few thousand keys use `openRange`. */
  range(query: RangeQuery): RangeOutcome {
    if (this.isClosed) return STORE_CLOSED
    return readRange(this.#state, query, this.#state.currentRevision)
  }

  /** The encoded key-value of one key, if it is large; see `pooled-rows.ts`. The caller owns it. */
  pooledKv(
    query: Pick<RangeQuery, 'key' | 'revision'>,
    bytesMax: number,
  ): PooledBuffer | undefined {
    return readPooledKey(this.#state, query, bytesMax)
  }

  /**
   * Reads the keys of a range (not a single key) without their values, for a response of at most
   * `bytesMax`. Returns undefined if it would be larger, rows must be read, or more than `keysMax`
   * keys must be visited.
   */
  keysPage(
    query: RangeQuery,
    bytesMax: number,
    keysMax = Number.POSITIVE_INFINITY,
  ): KeysPage | ReadFailure | undefined {
    if (this.isClosed) return STORE_CLOSED
    return readKeysPage(this.#state, query, bytesMax, keysMax)
  }

  /** Reads a range synchronously if it fits the allowance; see `readRangeWithin`. */
  rangeWithin(query: RangeQuery, allowance: ReadAllowance): RangeOutcome | undefined {
    if (this.isClosed) return STORE_CLOSED
    return readRangeWithin(this.#state, query, this.#state.currentRevision, allowance)
  }

  /** Opens a cursor that reads a range in chunks, and blocks compaction until it is closed. */
  openRange(query: RangeQuery): RangeCursor | ReadFailure {
    if (this.isClosed) return STORE_CLOSED
    const at = readableRevision(this.#state, query.revision ?? 0, this.#state.currentRevision)
    return typeof at === 'number' ? new RangeCursor(this.#state, query, positionAfter(at)) : at
  }

  /** Opens a cursor at a position that `hold` protects. The query's revision is ignored. */
  openRangeAt(query: RangeQuery, position: ReadPosition, hold: CompactionHold): RangeCursor {
    return new RangeCursor(this.#state, query, position, hold)
  }

  /** Keeps a revision and all later ones readable until the result is released. */
  hold(at: number): CompactionHold {
    return new CompactionHold(this.#state, at)
  }

  /** Like `hold`, for the events from the newest revision on, with their previous key-values. */
  holdEvents(): CompactionHold {
    return new CompactionHold(this.#state, this.currentRevision - 1, true)
  }

  /**
   * Revokes holds that block the next compaction and whose pace a client sets: all of them, or
   * those without progress since the last call. Their reads fail with COMPACTED. Returns their
   * number.
   */
  revokeHolds(which: RevokedReaders): number {
    return this.#compaction.revokeHolds(which)
  }

  /** Prepares the comparisons of a transaction at the current revision. */
  comparisons(compares: readonly Compare[]): Comparisons {
    return new Comparisons(this.#state, compares)
  }

  /** Number of live keys in the range; O(log n). `end` as in RangeQuery. */
  countNow(key: string, end: string): number {
    // This uses only the index, so it also works when the backend is closed.
    return this.#state.index.countLive(key, end === '' ? `${key}\0` : endBound(end))
  }

  /**
   * Begins a write transaction. Only one can be open. It may stay open across event-loop
   * iterations: reads see the previous revision until it ends.
   */
  begin(): WriteTransaction {
    invariant(this.#state.transaction === undefined, 'one write transaction at a time')
    const transaction = new WriteTransaction(this.#state)
    this.#state.transaction = transaction
    return transaction
  }

  /**
   * The changes of the open write transaction; undefined if none is open. `liveKeyCount`,
   * `countNow`, `liveBytes` and the keys of leases include them already.
   */
  get openChanges(): StoreEvents | undefined {
    return this.#state.transaction?.events
  }

  /** The encoded key-value before the event; undefined if the key was not live or was compacted. */
  prevKv(event: StoreEvent): Uint8Array | undefined {
    const link = previousLink(this.#state, event)
    if (link === 0) return undefined
    const { chains } = this.#state.index
    this.#previousReads.onRead(chains.rowBytes(link))
    return this.#state.rows.getRow(chains.main(link), chains.sub(link), true)
  }

  /** Like `prevKv`, for a large key-value; see `pooled-rows.ts`. The caller owns it. */
  pooledPrevKv(event: StoreEvent): PooledBuffer | undefined {
    const row = readPooledRow(this.#state, previousLink(this.#state, event))
    if (row !== undefined) this.#previousReads.onRead(row.length)
    return row
  }

  /** Like `prevKv`, without blocking, for as many of the first events as fit in one chunk. */
  prevKvs(events: readonly StoreEvent[], done: PreviousDone): void {
    readPrevious(this.#state, events, done)
  }

  /** Reads past events. `done` is called synchronously only if nothing can be read. */
  eventsSince(wanted: EventsWanted, done: (outcome: EventsOutcome) => void): void {
    if (this.isClosed) done(STORE_CLOSED)
    else if (!this.#state.isWatchable(wanted.from)) {
      done({ kind: 'compacted', compactRevision: this.compactedRevision })
    } else readEvents(this.#state, wanted, done)
  }

  /**
   * Immediately hides everything that is invisible from `wanted` on; `compactSome` then frees it.
   * Returns an error code, or undefined on success.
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

  /** Rows that compactions have freed since startup. */
  get freedRowCount(): number {
    return this.#state.index.history.freed.rowCount
  }

  /** How much compactions can free. */
  get history(): Pick<
    HistorySizes,
    'backlog' | 'firstRevision' | 'freeableAt' | 'newestTombstones'
  > {
    return this.#state.index.history
  }

  /** Sets or removes the one listener for the history that compactions free. */
  onHistoryFreed(listener: HistoryListener | undefined): void {
    this.#compaction.onHistoryFreed = listener
  }

  /** Whether `compactSome` has, or will have, something to do. */
  get isCompacting(): boolean {
    return this.#compaction.isPending
  }

  /**
   * Frees up to about `rowsMax` rows. On 'waiting', readers must finish first: retry in a few ms.
   */
  compactSome(rowsMax: number): 'more' | 'done' | 'waiting' {
    return this.#compaction.runBatch(rowsMax)
  }

  /**
   * Whether hashes at this revision can be compared with those of other members. If no key is live,
   * etcd's hash depends on the progress of a compaction, unless a compaction recorded it.
   */
  isHashComparable(wanted: number): boolean {
    const at = wanted <= 0 ? this.#state.currentRevision : wanted
    if (this.#state.currentRevision === 1 || this.#compaction.hashAt(at) !== undefined) return true
    return hasLiveKey(this.#state, at)
  }

  /** The hashes of the compactions since startup, newest first, to compare with other members. */
  compactionHashes(): readonly KeyValueHash[] {
    return this.#compaction.hashes()
  }

  /**
   * etcd's HashKV at a revision (0 = current), computed in chunks. `done` is never called
   * synchronously.
   */
  hashKv(wanted: number, done: (outcome: HashKvResult) => void): ReadFailure | undefined {
    if (this.isClosed) return STORE_CLOSED
    const state = this.#state
    const currentRevision = this.currentRevision
    // A compaction records its hash, which stays available after a later one removes the rows.
    const known = wanted > 0 ? this.#compaction.hashAt(wanted) : undefined
    if (known !== undefined) {
      state.rows.defer(() => done({ kind: 'hash', ...known, currentRevision }))
      return undefined
    }
    if (wanted > 0 && wanted < state.compactedRevision) return { kind: 'failed', code: 'COMPACTED' }
    if (wanted > state.currentRevision) return { kind: 'failed', code: 'FUTURE_REVISION' }
    const at = wanted <= 0 ? state.currentRevision : wanted
    this.#hashes.request({ revision: at, compactRevision: state.compactedRevision }, (hash) => {
      done({ kind: 'hash', ...hash, currentRevision })
    })
    return undefined
  }
}
