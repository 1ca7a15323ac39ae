import type { LogIndex, Term } from '../../base/ids.js'
import type { RestoreTarget } from '../../core/mvcc/restore-target.js'
import type { Completion, EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import { BatchWriter } from './batch-writer.js'
import { type Bucket, WHOLE_RANGE } from './buckets.js'
import { defragment } from './defragment.js'
import { IndexKeeper } from './index-keeper.js'
import { ReadGate } from './read-gate.js'
import type { ReadRows } from './read-rows.js'
import { RecentRows } from './recent-rows.js'
import { RowTotals } from './row-totals.js'
import { SmallBuckets } from './small-buckets.js'
import { StoredRows } from './stored-rows.js'
import { WholeStore } from './whole-store.js'

export interface BackendOptions {
  readonly engine: KeyValueEngine
  /** Runs a task in a later turn of the event loop. */
  readonly defer: (task: () => void) => void
  /**
   * The engine failed to write or read: nothing more can be trusted, the process has to end. Called
   * once.
   */
  readonly onFailure: (failure: Error) => void
  /** Changes after which a flush is due (etcd's backend-batch-limit). Default 10,000. */
  readonly batchChangesMax?: number
  /** Bytes of changes after which a flush is due. Default 8 MiB. */
  readonly batchBytesMax?: number
  /** Unwritten bytes above which `isOverloaded`. Default 64 MiB. */
  readonly pendingBytesMax?: number
  /** Rows that were written lately and stay in memory. Default 16 MiB. */
  readonly recentBytesMax?: number
  /** Rows that were read from the engine and stay in memory. Default 32 MiB. */
  readonly cacheBytesMax?: number
  /**
   * Rows that a start may have to read before it is worth keeping the index. Default 10,000.
   */
  readonly unkeptRowsMax?: number
  /** There is a kept index, and the start does without it, which takes longer: says why. */
  readonly onIndexPassedOver?: (why: string) => void
}

/**
 * The durable state behind apply: buckets over the engine, with a write buffer that reads see at
 * once. The buffer goes to the engine in batches (`BatchWriter`).
 *
 * It has no clock: its owner calls `flush` every batch interval while `isDirty`, and at once when
 * `isFlushDue` — between entries, never inside one.
 */
export class Backend {
  /** Where the revisions of keys are. */
  readonly rows: StoredRows
  /** What is made of all buckets at once. */
  readonly whole: WholeStore
  readonly #engine: KeyValueEngine
  readonly #options: Required<BackendOptions>
  readonly #small: SmallBuckets
  readonly #totals = new RowTotals()
  readonly #writer: BatchWriter
  readonly #indexKeeper: IndexKeeper
  /** The engine stays open until the reads under way have ended. */
  readonly #reads: ReadGate
  /** Who waits for the end of the engine: two at most. */
  readonly #closers: Completion[] = []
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
      unkeptRowsMax: 10_000,
      onIndexPassedOver: () => undefined,
      ...options,
    }
    const { defer, onFailure, cacheBytesMax, recentBytesMax, unkeptRowsMax } = this.#options
    const small = new SmallBuckets(engine)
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
      onWritten: () => this.#keepIndex(),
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
    this.whole = new WholeStore({ engine, backend: this, defer, reads, onFailure: fail })
    this.#indexKeeper = new IndexKeeper({
      engine,
      small,
      defer,
      unkeptRowsMax,
      totals,
      onPassedOver: this.#options.onIndexPassedOver,
    })
  }

  /** The last log entry whose effects are in the buckets (buffer included). */
  get consistentIndex(): LogIndex {
    return this.#writer.index
  }

  get consistentTerm(): Term {
    return this.#writer.term
  }

  /** What survives a power loss: the log must not be cut behind this. */
  get durableIndex(): LogIndex {
    return this.#writer.durableIndex
  }

  /** What survives the end of the process. */
  get writtenIndex(): LogIndex {
    return this.#writer.writtenIndex
  }

  /** Whether there is anything that a flush would write. */
  get isDirty(): boolean {
    return this.#writer.isDirty
  }

  /** Whether a batch is on its way to the engine. */
  get isWriting(): boolean {
    return this.#writer.isWriting
  }

  /** The batch has reached its limit: flush now instead of at the next interval. */
  get isFlushDue(): boolean {
    return this.#writer.isDue(this.#options)
  }

  /** Bytes that are only in memory so far, those being written included. */
  get pendingBytes(): number {
    return this.#writer.pendingBytes
  }

  /** The engine does not keep up: the owner should apply nothing until this is false again. */
  get isOverloaded(): boolean {
    return this.#writer.isOverloaded(this.#options.pendingBytesMax)
  }

  /** Bytes that the rows need, and the engine's own files beside them. */
  get inUseBytes(): number {
    return this.#totals.inUseBytes + this.#engine.overheadBytes
  }

  /**
   * Size of the database as the quota sees it: the most that was in use since it was last
   * defragmented, and what the engine's files take beside it.
   */
  get sizeBytes(): number {
    return this.#totals.peakBytes + this.#engine.overheadBytes
  }

  /** Marks everything up to a log entry as applied; written with the next batch. */
  setConsistentIndex(index: LogIndex, entryTerm: Term): void {
    this.#writer.setIndex(index, entryTerm)
  }

  /** The value of a key of a small bucket (any but `key`). */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#small.get(bucket, key)
  }

  /** Sets a key of a small bucket. The value must not change afterwards. */
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    this.#small.set(bucket, key, value)
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#small.set(bucket, key, undefined)
  }

  /**
   * All of a small bucket in key order, buffer included, as of now; keys without the bucket's byte.
   * For the start. A read error fails the backend, and `onFailure` is called instead of `done`.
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
   * Reads all rows of bucket `key` in revision order into the target, and counts what is in use;
   * where an index was kept, only the rows behind it; where `read` has all of them, none. For the
   * start, before the first change. The target's index is kept from then on. Fails when the rows
   * cannot be read.
   */
  restoreRows(target: RestoreTarget, done: Completion, read?: ReadRows): void {
    this.#indexKeeper.restore(target, read, (failure) => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      this.#engine.approximateSize(WHOLE_RANGE, (unknown, bytes) => {
        const { inUseBytes } = this.#totals
        this.#totals.peakBytes = Math.max(inUseBytes, unknown === undefined ? bytes : 0)
        done(undefined)
      })
    })
  }

  /**
   * Writes everything up to now. With `sync` it is on disk when `done` comes, else it survives the
   * end of the process. While a batch is being written, calls are gathered into the next one.
   */
  flush(sync: boolean, done?: Completion, onCut?: () => void): void {
    this.#writer.flush(sync, done, onCut)
  }

  /**
   * Keeps the index a part at a time: with the changes that wait for the next batch, or at once
   * when there are none.
   */
  #keepIndex(): void {
    if (this.#closers.length > 0) return
    const isQuiet = !this.#writer.isDirty
    if (this.#indexKeeper.maybeWrite(this.#writer) && isQuiet) this.flush(false)
  }

  /** Frees the memory of rows that the engine has: reads get them from there. */
  forgetCached(): void {
    this.#writer.forgetWritten()
    this.rows.forgetRead()
    if (this.#closers.length === 0) this.#writer.emptyEngineBuffer()
  }

  /** Rewrites the engine's files without dead entries, in the background. */
  defragment(done: Completion): void {
    this.flush(true, (failure) => {
      if (failure !== undefined) {
        done(failure)
        return
      }
      defragment(this.#engine, this.#reads, (broken) => {
        if (broken === undefined) this.#totals.peakBytes = this.#totals.inUseBytes
        done(broken)
      })
    })
  }

  /**
   * Writes what is left, durably, keeps the index for the next start where that pays, and closes
   * the engine once the reads in flight have ended. From this call on, new reads fail with STOPPED
   * and the store must not change. A second call waits for the same end: a shutdown makes one
   * during the installation of a snapshot.
   */
  close(done: Completion): void {
    const closed = this.#closed
    if (closed !== undefined) {
      this.#options.defer(() => done(closed.failure))
      return
    }
    this.#closers.push(done)
    if (this.#closers.length > 1) return
    this.#reads.close()
    const finish = (failure: Error | undefined): void => {
      this.#closed = { failure }
      for (const each of this.#closers) each(failure)
    }
    this.flush(true, (failure) => {
      const close = (): void => this.#engine.close((broken) => finish(failure ?? broken))
      const end = (): void => this.#reads.afterReads(close)
      if (failure !== undefined) end()
      // An index that could not be written is made anew at the next start.
      else this.#indexKeeper.finish(() => !this.isDirty, end)
    })
  }
}
