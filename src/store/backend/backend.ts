import type { DeferredBytes } from '../../base/bytes/deferred-bytes.js'
import type { LogIndex, Term } from '../../base/ids.js'
import type { RestoreTarget } from '../../core/mvcc/restore/restore-target.js'
import type { Completion, EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { BackendSnapshots } from './backend-snapshots.js'
import { BatchWriter } from './batch-writer.js'
import { type Bucket, WHOLE_RANGE } from './buckets.js'
import { defragment } from './defragment.js'
import { IndexPersister } from './index-persister.js'
import type { PreloadedRows } from './preloaded-rows.js'
import { ReadGate } from './read-gate.js'
import { RecentRows } from './recent-rows.js'
import { RowTotals } from './row-totals.js'
import { SmallBuckets } from './small-buckets.js'
import { StoredRows } from './stored-rows.js'

export interface BackendOptions {
  readonly engine: KeyValueEngine
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /** Called once if an engine read or write fails. The process must then exit. */
  readonly onFailure: (failure: Error) => void
  /** Changes after which a flush is due (etcd's backend-batch-limit). Default 10,000. */
  readonly batchChangesMax?: number
  /** Bytes of changes after which a flush is due. Default 8 MiB. */
  readonly batchBytesMax?: number
  /** Unwritten bytes above which `isOverloaded`. Default 64 MiB. */
  readonly pendingBytesMax?: number
  /** Size of the cache of recently written rows. Default 16 MiB. */
  readonly recentBytesMax?: number
  /** Size of the cache of rows read from the engine. Default 32 MiB. */
  readonly cacheBytesMax?: number
  /** Rows that startup may have to read before the key index is persisted. Default 10,000. */
  readonly unindexedRowsMax?: number
  /** Called with the reason if startup ignores the persisted index, which makes it slower. */
  readonly onIndexIgnored?: (why: string) => void
}

/**
 * The durable state that entries are applied to: etcd's buckets on a key-value engine, with a write
 * buffer that reads see immediately. `BatchWriter` writes the buffer to the engine in batches.
 *
 * The backend has no clock. Its owner calls `flush` every batch interval while `isDirty`, and
 * immediately when `isFlushDue`: always between entries, never within one.
 */
export class Backend {
  /** The key revisions: bucket `key`. */
  readonly rows: StoredRows
  /** Operations on all buckets at once: snapshots, database files and the hash. */
  readonly whole: BackendSnapshots
  readonly #engine: KeyValueEngine
  readonly #options: Required<BackendOptions>
  readonly #small: SmallBuckets
  readonly #totals = new RowTotals()
  readonly #writer: BatchWriter
  readonly #indexPersister: IndexPersister
  /** Keeps the engine open until the reads in flight have finished. */
  readonly #reads: ReadGate
  /** Callbacks of `close`; at most two. */
  readonly #closeCallbacks: Completion[] = []
  #closed: { readonly failure: Error | undefined } | undefined

  constructor(options: BackendOptions) {
    const { engine } = options
    this.#engine = engine
    this.#options = {
      batchChangesMax: 10_000,
      batchBytesMax: 8 * 1024 * 1024,
      pendingBytesMax: 64 * 1024 * 1024,
      recentBytesMax: 16 * 1024 * 1024,
      cacheBytesMax: 32 * 1024 * 1024,
      unindexedRowsMax: 10_000,
      onIndexIgnored: () => undefined,
      ...options,
    }
    const { defer, onFailure, cacheBytesMax, recentBytesMax, unindexedRowsMax } = this.#options
    const small = new SmallBuckets(engine, this.#totals)
    this.#small = small
    const reads = new ReadGate(defer)
    this.#reads = reads
    const recent = new RecentRows()
    const writer = new BatchWriter({
      engine,
      defer,
      onFailure,
      small,
      recent,
      recentBytesMax,
      onWritten: () => this.#persistIndex(),
    })
    this.#writer = writer
    const totals = this.#totals
    this.rows = new StoredRows({
      engine,
      defer,
      writer,
      recent,
      small,
      totals,
      reads,
      cacheBytesMax,
    })
    const fail = (failure: Error): void => writer.fail(failure)
    this.whole = new BackendSnapshots({ engine, backend: this, defer, reads, onFailure: fail })
    this.#indexPersister = new IndexPersister({
      engine,
      small,
      defer,
      unindexedRowsMax,
      totals,
      onIgnored: this.#options.onIndexIgnored,
    })
  }

  /** The last Raft entry whose effects are in the buckets, including the write buffer. */
  get consistentIndex(): LogIndex {
    return this.#writer.index
  }

  get consistentTerm(): Term {
    return this.#writer.term
  }

  /** The last entry that survives a power loss. The WAL must keep all later entries. */
  get durableIndex(): LogIndex {
    return this.#writer.durableIndex
  }

  /** The last entry that survives a process exit. */
  get writtenIndex(): LogIndex {
    return this.#writer.writtenIndex
  }

  /** Whether there is anything that a flush would write. */
  get isDirty(): boolean {
    return this.#writer.isDirty
  }

  /** Whether a batch is being written to the engine. */
  get isWriting(): boolean {
    return this.#writer.isWriting
  }

  /** The batch has reached its limit: flush now instead of at the next interval. */
  get isFlushDue(): boolean {
    return this.#writer.isDue(this.#options)
  }

  /** Bytes that are only in memory so far, including the batch in flight. */
  get pendingBytes(): number {
    return this.#writer.pendingBytes
  }

  /** The engine is not keeping up. The owner should stop applying until this is false again. */
  get isOverloaded(): boolean {
    return this.#writer.isOverloaded(this.#options.pendingBytesMax)
  }

  /** Bytes used by all buckets, plus the engine's overhead. */
  get inUseBytes(): number {
    return this.#bucketBytes + this.#engine.overheadBytes
  }

  get #bucketBytes(): number {
    return this.#totals.inUseBytes + this.#totals.otherBytes
  }

  /**
   * Database size for the quota: the peak usage since the last defragmentation, plus the engine's
   * overhead.
   */
  get sizeBytes(): number {
    return this.#totals.peakBytes + this.#engine.overheadBytes
  }

  /** Marks everything up to a Raft entry as applied. Written with the next batch. */
  setConsistentIndex(index: LogIndex, entryTerm: Term): void {
    this.#writer.setIndex(index, entryTerm)
  }

  /** The value of a key of a small bucket (any but `key`). */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#small.get(bucket, key)
  }

  /** Sets a key of a small bucket. The value must not change afterwards. */
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array | DeferredBytes): void {
    this.#small.set(bucket, key, value)
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#small.set(bucket, key, undefined)
  }

  /**
   * Reads a whole small bucket as of now, in key order, including the write buffer. Keys are
   * returned without the bucket prefix. Used at startup: a bucket counts toward the size
   * once it has been read. A read error fails the backend, and `onFailure` is called instead of
   * `done`.
   */
  readBucket(
    bucket: Bucket,
    done: (entries: readonly EngineEntry[]) => void,
    onFailure?: (failure: Error) => void,
  ): void {
    this.#small.readAll(bucket, (failure, entries) => {
      if (failure === undefined) done(entries)
      else {
        this.#writer.fail(failure)
        onFailure?.(failure)
      }
    })
  }

  /**
   * Restores the rows of bucket `key` into the target in revision order, and counts the bytes in
   * use. With a persisted index, only the rows after it are read; with `read`, none are. Call this
   * at startup, before the first change. The target's index is persisted from then on. Fails if the
   * rows cannot be read.
   */
  restoreRows(target: RestoreTarget, done: Completion, read?: PreloadedRows): void {
    this.#indexPersister.restore(target, read, (failure) => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      this.#engine.approximateSize(WHOLE_RANGE, (error, bytes) => {
        this.#totals.peakBytes = Math.max(this.#bucketBytes, error === undefined ? bytes : 0)
        done(undefined)
      })
    })
  }

  /**
   * Writes all changes so far. At `done` they survive a process exit, and with `sync` also a power
   * loss. Calls made while a batch is in flight are combined into the next batch.
   */
  flush(sync: boolean, done?: Completion, onCut?: () => void): void {
    this.#writer.flush(sync, done, onCut)
  }

  /**
   * Persists the next part of the key index: with the pending changes, or immediately if there are
   * none.
   */
  #persistIndex(): void {
    if (this.#closeCallbacks.length > 0) return
    const isClean = !this.#writer.isDirty
    if (this.#indexPersister.maybeWrite(this.#writer) && isClean) this.flush(false)
  }

  /** Drops cached rows. Later reads fetch them from the engine. */
  dropCaches(): void {
    this.#writer.dropWrittenRows()
    this.rows.clearCache()
    if (this.#closeCallbacks.length === 0) this.#writer.flushMemtable()
  }

  /** Rewrites the engine's files without dead entries, in the background. */
  defragment(done: Completion): void {
    this.flush(true, (failure) => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      defragment(this.#engine, this.#reads, (error) => {
        if (error === undefined) this.#totals.peakBytes = this.#bucketBytes
        done(error)
      })
    })
  }

  /**
   * Flushes durably, persists the key index if that is worthwhile, and closes the engine once the
   * reads in flight have finished. From this call on, new reads fail with STOPPED and the store
   * must not change. A second call waits for the first; it happens when a member shuts down while
   * it installs a snapshot.
   */
  close(done: Completion): void {
    const closed = this.#closed
    if (closed !== undefined) {
      this.#options.defer(() => done(closed.failure))
      return
    }
    this.#closeCallbacks.push(done)
    if (this.#closeCallbacks.length > 1) return
    this.#reads.close()
    const finish = (failure: Error | undefined): void => {
      this.#closed = { failure }
      for (const each of this.#closeCallbacks) each(failure)
    }
    this.flush(true, (failure) => {
      const close = (): void => this.#engine.close((error) => finish(failure ?? error))
      const end = (): void => this.#reads.afterReads(close)
      if (failure !== undefined) end()
      // If the index cannot be written, the next startup rebuilds it.
      else this.#indexPersister.finish(() => !this.isDirty, end)
    })
  }
}
