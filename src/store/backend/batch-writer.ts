import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { type LogIndex, logIndex, type Term, term } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { ROW_KEY_BYTES, writeRevision } from '../../core/mvcc/row-key.js'
import type { TombstoneRun } from '../../core/mvcc/rows.js'
import type { Completion, EngineBatch, KeyValueEngine } from '../../ports/key-value-engine.js'
import { UNUSED_RANGE } from './buckets.js'
import { PendingTombstones } from './pending-tombstones.js'
import type { RecentRows } from './recent-rows.js'
import type { SmallBuckets } from './small-buckets.js'

/** An idle engine keeps a smaller memtable than this: it is not worth a table file of its own. */
const MEMTABLE_FLUSH_BYTES_MIN = 1024 * 1024

export interface BatchWriterOptions {
  readonly engine: KeyValueEngine
  readonly defer: (task: () => void) => void
  /** The engine failed. Called once. */
  readonly onFailure: (failure: Error) => void
  readonly recent: RecentRows
  readonly small: SmallBuckets
  readonly recentBytesMax: number
  /** Called when a batch was written and no other flush is waiting. */
  readonly onWritten: () => void
}

/** When a batch is large enough to be written: see `BackendOptions`. */
interface BatchLimits {
  readonly batchChangesMax: number
  readonly batchBytesMax: number
}

/**
 * Bulk rows may exceed the limit on pending bytes by this multiple of the limit, so that entries
 * after a large deletion need not wait until it is written.
 */
const BULK_ALLOWANCE_FACTOR = 4

interface Flush {
  readonly sync: boolean
  readonly done: Completion | undefined
  /** Called when the batch is sealed. Later changes go into the next batch. */
  readonly onCut: (() => void) | undefined
}

/**
 * Writes all changes since the last flush to the engine in one atomic batch. The batch includes the
 * consistent index, so that after a crash the WAL is replayed from exactly that entry. At most one
 * batch is in flight; the next one accumulates meanwhile.
 */
export class BatchWriter {
  readonly #options: BatchWriterOptions
  readonly #small: SmallBuckets
  /** Row changes since the last flush. */
  #batch: EngineBatch | undefined
  #rowBytes = 0
  /** The share of bulk rows in `#rowBytes` and in `#bytesInFlight`. */
  #bulkBytes = 0
  #bulkBytesInFlight = 0
  readonly #tombstones = new PendingTombstones()
  #bytesInFlight = 0
  /** True from sealing a batch until its callbacks have run. No other batch starts meanwhile. */
  #isWriting = false
  /** Bytes written since the engine was last asked to flush its memtable. */
  #bufferedBytes = 0
  /**
   * Whether a batch was written without sync. Initially true: an earlier process may have done so.
   */
  #hasUnsynced = true
  #failure: Error | undefined
  #waiting: Flush[] = []
  #index: LogIndex
  #term: Term
  #writtenIndex: LogIndex
  #durableIndex: LogIndex

  constructor(options: BatchWriterOptions) {
    this.#options = options
    this.#small = options.small
    this.#index = logIndex(counterOf(options.small.getMeta('consistent_index')))
    this.#term = term(counterOf(options.small.getMeta('term')))
    this.#writtenIndex = this.#index
    this.#durableIndex = this.#index
  }

  /** The last Raft entry whose effects are in the changes. */
  get index(): LogIndex {
    return this.#index
  }

  /** The term of that entry. */
  get term(): Term {
    return this.#term
  }

  /** The last entry that survives a process exit. */
  get writtenIndex(): LogIndex {
    return this.#writtenIndex
  }

  /** The last entry that survives a power loss. */
  get durableIndex(): LogIndex {
    return this.#durableIndex
  }

  /** Whether there is anything that a flush would write. */
  get isDirty(): boolean {
    const isChanged =
      this.#batch !== undefined || !this.#tombstones.isEmpty || this.#small.isChanged
    return isChanged || this.#index > this.#writtenIndex
  }

  /** Whether a flush would have to wait, for the previous batch or for bulk rows to be encoded. */
  get isBusy(): boolean {
    return this.#isWriting || !this.#tombstones.isEmpty
  }

  /** Whether a batch is being written. */
  get isWriting(): boolean {
    return this.#isWriting
  }

  /** Whether the changes since the last flush fill a batch, and a flush would not have to wait. */
  isDue({ batchBytesMax, batchChangesMax }: BatchLimits): boolean {
    const batch = this.#batch
    if (batch === undefined || batch.count === 0 || this.isBusy) return false
    const isFull = batch.count >= batchChangesMax || this.collectedBytes >= batchBytesMax
    return isFull || buggify('backend/flush-due')
  }

  /** Whether more bytes are pending than the engine can be expected to keep up with. */
  isOverloaded(pendingBytesMax: number): boolean {
    const allowedBytes =
      pendingBytesMax + Math.min(this.bulkBytes, BULK_ALLOWANCE_FACTOR * pendingBytesMax)
    const isTooMuch = this.pendingBytes > allowedBytes
    return isTooMuch || buggify('backend/overloaded')
  }

  /** Bytes of all changes since the last flush. */
  get collectedBytes(): number {
    return this.#rowBytes + this.#small.changedBytes
  }

  /** Bytes that are only in memory so far, including the batch in flight. */
  get pendingBytes(): number {
    return this.collectedBytes + this.#bytesInFlight
  }

  /** The part of `pendingBytes` that is bulk rows. */
  get bulkBytes(): number {
    return this.#bulkBytes + this.#bulkBytesInFlight
  }

  setIndex(index: LogIndex, entryTerm: Term): void {
    invariant(index >= this.#index, 'the consistent index never goes back')
    this.#index = index
    this.#term = entryTerm
  }

  /** Adds a row of size `bytes` under an engine key. The caller may reuse `key` afterwards. */
  putRow(key: Uint8Array, value: Uint8Array, bytes: number): void {
    this.#changes().put(key, value)
    this.#rowBytes += bytes
  }

  /** Adds bulk tombstones of total size `bytes`, in chunks. See `BulkTombstones` for `done`. */
  putTombstones(run: TombstoneRun, bytes: number, done: () => void): void {
    const isFirst = this.#tombstones.isEmpty
    this.#tombstones.add(run, done)
    this.#rowBytes += bytes
    this.#bulkBytes += bytes
    if (isFirst) this.#options.defer(() => this.#encodeTombstones())
  }

  #encodeTombstones(): void {
    if (this.#failure !== undefined) {
      this.#tombstones.clear()
      return
    }
    const batch = this.#changes()
    this.#tombstones.encodeChunk((key, value) => batch.put(key, value))
    if (!this.#tombstones.isEmpty) this.#options.defer(() => this.#encodeTombstones())
    else if (!this.#isWriting && this.#waiting.length > 0) this.#write()
  }

  /** Adds an entry that belongs to no bucket. It does not count toward the pending bytes. */
  put(key: Uint8Array, value: Uint8Array): void {
    this.putRow(key, value, 0)
  }

  delete(key: Uint8Array): void {
    this.deleteRow(key)
  }

  deleteRow(key: Uint8Array): void {
    this.#changes().delete(key)
  }

  /** See `Backend.flush`. */
  flush(sync: boolean, done: Completion | undefined, onCut: (() => void) | undefined): void {
    this.#waiting.push({ sync, done, onCut })
    if (this.#failure !== undefined) this.#failWaiting(this.#failure)
    else if (!this.isBusy) this.#write()
  }

  /** Drops written rows from memory, unless a batch is in flight. */
  dropWrittenRows(): void {
    if (!this.#isWriting) this.#options.recent.dropOldest(0)
  }

  /**
   * Makes the engine flush a large memtable to its files. LevelDB does this before compacting any
   * range, and a range without keys causes no other work.
   */
  flushMemtable(): void {
    if (this.#bufferedBytes < MEMTABLE_FLUSH_BYTES_MIN || this.#failure !== undefined) return
    this.#bufferedBytes = 0
    // If the engine fails here, the next write fails too and reports it.
    this.#options.engine.compactRange(UNUSED_RANGE, () => undefined)
  }

  /** Records that an engine read or write failed. Nothing is written from then on. */
  fail(failure: Error): void {
    if (this.#failure !== undefined) return
    this.#failure = failure
    this.#options.onFailure(failure)
    this.#failWaiting(failure)
  }

  /** Fails the waiting flushes, so that a shutdown can still complete. */
  #failWaiting(failure: Error): void {
    const flushes = this.#waiting
    this.#waiting = []
    this.#options.defer(() => {
      for (const flush of flushes) flush.done?.(failure)
    })
  }

  #changes(): EngineBatch {
    if (this.#batch !== undefined) return this.#batch
    failpoint('beforeStartDBTxn')
    this.#batch = this.#options.engine.batch()
    failpoint('afterStartDBTxn')
    return this.#batch
  }

  #write(): void {
    if (this.#failure !== undefined) return
    const flushes = this.#waiting
    this.#waiting = []
    const sync = flushes.some((flush) => flush.sync) || buggify('backend/sync-flush')
    if (flushes.length > 1) mark('backend/flushes-gathered')
    this.#isWriting = true
    for (const flush of flushes) flush.onCut?.()
    if (!this.isDirty && !(sync && this.#hasUnsynced)) {
      this.#options.defer(() => this.#finish(flushes))
      return
    }
    const written = this.#index
    const batch = this.#seal()
    failpoint('beforeCommit')
    batch.write({ sync }, (failure) => {
      failpoint('afterCommit')
      if (failure !== undefined) {
        this.fail(failure)
        for (const flush of flushes) flush.done?.(failure)
        return
      }
      this.#small.onWritten()
      this.#bufferedBytes += this.#bytesInFlight
      this.#bytesInFlight = 0
      this.#bulkBytesInFlight = 0
      this.#writtenIndex = written
      this.#hasUnsynced = !sync
      if (sync) this.#durableIndex = written
      const { recent, recentBytesMax } = this.#options
      recent.dropOldest(buggify('backend/drop-rows') ? 0 : recentBytesMax)
      this.#finish(flushes)
    })
  }

  /** Seals all pending changes into one batch. Later changes go into the next one. */
  #seal(): EngineBatch {
    invariant(this.#tombstones.isEmpty, 'a batch has all rows of its revisions')
    const batch = this.#changes()
    // The consistent index is in every batch, and only there.
    failpoint('commitBeforePreCommitHook')
    this.#small.setMeta('consistent_index', counterBytes(this.#index))
    this.#small.setMeta('term', counterBytes(this.#term))
    failpoint('commitAfterPreCommitHook')
    this.#bytesInFlight = this.collectedBytes
    this.#bulkBytesInFlight = this.#bulkBytes
    this.#bulkBytes = 0
    this.#small.moveInto(batch)
    this.#batch = undefined
    this.#rowBytes = 0
    this.#options.recent.cut()
    return batch
  }

  /** Runs the callbacks before the next batch starts, so they see the engine at `writtenIndex`. */
  #finish(flushes: readonly Flush[]): void {
    for (const flush of flushes) flush.done?.(undefined)
    this.#isWriting = false
    if (this.#waiting.length === 0) this.#options.onWritten()
    else if (!this.isBusy) this.#write()
  }
}

/** Eight bytes, big-endian. */
function counterBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(ROW_KEY_BYTES)
  writeRevision(bytes, 0, value, 0)
  return bytes.slice(0, 8)
}

function counterOf(bytes: Uint8Array | undefined): number {
  let value = 0
  if (bytes !== undefined) for (const byte of bytes) value = value * 256 + byte
  return value
}
