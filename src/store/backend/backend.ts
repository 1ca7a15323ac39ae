import type { DeferredBytes } from '../../base/bytes/deferred-bytes.js'
import { failpointText, passFailpoint } from '../../base/fault-injection/failpoints.js'
import type { LogIndex, Term } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { runSteps, type Steps } from '../../base/scheduling/steps.js'
import { compareBytes } from '../../core/mvcc/compare-bytes.js'
import type { RestoreTarget } from '../../core/mvcc/rows.js'
import type { Completion, EngineEntry, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import { CorruptSegment } from '../segments/corrupt-segment.js'
import { loadSegments } from '../segments/load-segments.js'
import { recordBytes } from '../segments/segment-format.js'
import { SEGMENT_LIST_RANGE } from '../segments/segment-list.js'
import { SegmentSet } from '../segments/segment-set.js'
import { BackendSnapshots } from './backend-snapshots.js'
import { BatchWriter } from './batch-writer.js'
import { type Bucket, bucketRange, WHOLE_RANGE } from './buckets.js'
import { hasEntries } from './has-entries.js'
import { ReadGate } from './read-gate.js'
import { SegmentMaintenance } from './segment-maintenance.js'
import { SmallBuckets } from './small-buckets.js'
import { StoredRows } from './stored-rows.js'
import { UnreadableStore } from './unreadable-store.js'

export interface BackendOptions {
  readonly engine: KeyValueEngine
  /** Runs a task in a later event-loop iteration. */
  readonly defer: (task: () => void) => void
  /**
   * Called once if a write fails, or a read fails or finds corrupt data. The process must then
   * exit.
   */
  readonly onFailure: (failure: Error) => void
  /** Changes after which a flush is due (etcd's backend-batch-limit). Default 10,000. */
  readonly batchChangesMax?: number
  /** Bytes of changes after which a flush is due. Default 8 MiB. */
  readonly batchBytesMax?: number
  /** Unwritten bytes above which `isOverloaded`. Default 64 MiB. */
  readonly pendingBytesMax?: number
  /** Size of the cache of small rows. Default 32 MiB. */
  readonly cacheBytesMax?: number
  /** Without it, a write that finds the disk full fails. */
  readonly space?: SpaceGate | undefined
}

/**
 * The durable state that entries are applied to: etcd's buckets, with a write buffer that reads see
 * immediately. The rows of bucket `key` are in segment files, and all other data is in a key-value
 * engine. `BatchWriter` writes the buffer to both in atomic batches.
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
  readonly #segments: SegmentSet
  readonly #writer: BatchWriter
  readonly #maintenance: SegmentMaintenance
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
      cacheBytesMax: 32 * 1024 * 1024,
      space: undefined,
      ...options,
    }
    const { defer, cacheBytesMax, space } = this.#options
    const small = new SmallBuckets(engine)
    const reads = new ReadGate(defer)
    const onFailure = (failure: Error): void => {
      reads.onFailure()
      options.onFailure(failure)
    }
    const segments = new SegmentSet(engine.segmentFiles, space)
    const writer = new BatchWriter({ engine, defer, onFailure, small, segments, space })
    this.#small = small
    this.#reads = reads
    this.#segments = segments
    this.#writer = writer
    this.#maintenance = new SegmentMaintenance({ engine, segments, writer, reads, defer, space })
    this.rows = new StoredRows({ segments, defer, writer, small, reads, cacheBytesMax })
    this.whole = new BackendSnapshots({ engine, segments, writer, defer, reads })
  }

  /** The last Raft entry whose effects are in the buckets, including the write buffer. */
  get consistentIndex(): LogIndex {
    return this.#writer.index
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

  /** The batch has reached its limit: flush now instead of at the next interval. */
  get isFlushDue(): boolean {
    return this.#writer.isDue(this.#options)
  }

  /** Bytes that are only in memory so far, including the batch in flight. */
  get pendingBytes(): number {
    return this.#writer.pendingBytes
  }

  /** The disk is not keeping up. The owner should stop applying until this is false again. */
  get isOverloaded(): boolean {
    return this.#writer.isOverloaded(this.#options.pendingBytesMax)
  }

  /** Size of the data that no compaction has deleted (`dbSizeInUse`). The quota limits this. */
  get inUseBytes(): number {
    return this.rows.inUseBytes + this.#otherBytes
  }

  /** `inUseBytes`, plus the deleted rows that no merge has dropped yet (`dbSize`). */
  get sizeBytes(): number {
    return this.#segments.storedBytes + this.#writer.bufferedRowBytes + this.#otherBytes
  }

  get #otherBytes(): number {
    return this.#small.bytes + this.#engine.overheadBytes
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
   * Passes each entry of a small bucket as of now, including the write buffer, to `visit`, in no
   * particular order. Keys have no bucket prefix. Used at startup: a bucket counts toward the size
   * once it has been scanned. A read error fails the backend, and is passed to `done`.
   */
  scanBucket(bucket: Bucket, visit: (entry: EngineEntry) => void, done: Completion): void {
    this.#small.scan(bucket, visit, (failure) => {
      if (failure !== undefined) this.#writer.fail(failure)
      done(failure)
    })
  }

  /**
   * Like `scanBucket`, but collects the entries in key order. After a read error, `onFailure` is
   * called instead of `done`.
   */
  readBucket(
    bucket: Bucket,
    done: (entries: readonly EngineEntry[]) => void,
    onFailure?: (failure: Error) => void,
  ): void {
    const entries: EngineEntry[] = []
    this.scanBucket(
      bucket,
      (entry) => entries.push(entry),
      (failure) => {
        if (failure === undefined) done(entries.sort((a, b) => compareBytes(a.key, b.key)))
        else onFailure?.(failure)
      },
    )
  }

  /**
   * Loads the segments, and passes the rows of bucket `key` to the target in revision order. Call
   * this at startup, before the first change. Fails if the rows cannot be read.
   */
  restoreRows(target: RestoreTarget, done: Completion): void {
    runSteps(this.#restore(target), (failure) => {
      const isExplained = failure === undefined || failure instanceof CorruptSegment
      done(isExplained ? failure : new UnreadableStore('a row', failure))
    })
  }

  *#restore(target: RestoreTarget): Steps {
    // Rows in the engine would be ignored, and the backend would seem to have no keys.
    const isFormat1 = yield* hasEntries(this.#engine, bucketRange('key'))
    invariant(!isFormat1, 'a backend in data format 1 is migrated before it is used')
    const loaded = yield* loadSegments(this.#engine, (row, valueBytes) => {
      this.rows.countRows(row.main, recordBytes(row.isTombstone, valueBytes))
      target.restoreRow(row, valueBytes)
    })
    this.#segments.restore(loaded)
  }

  /**
   * Writes all changes so far. At `done` they survive a process exit, and with `sync` also a power
   * loss. Calls made while a batch is in flight are combined into the next batch.
   */
  flush(sync: boolean, done?: Completion, onCut?: () => void): void {
    this.#writer.flush(sync, done, onCut)
  }

  /** Drops cached rows and buffers. */
  dropCaches(): void {
    this.rows.clearCache()
    if (!this.#reads.isClosed) this.#writer.releaseMemory()
  }

  /** Releases the memory that a closed backend holds for its rows: 20 bytes each, and the cache. */
  discardRows(): void {
    invariant(this.#closed !== undefined, 'only a closed backend discards its rows')
    this.rows.clearCache()
    this.#maintenance.abandonScrub()
    this.#segments.discardTables()
  }

  /** Merges the segments that are mostly garbage, in the background. Call it after a compaction. */
  reclaim(done: Completion): void {
    this.#maintenance.reclaim('mostly-garbage', done)
  }

  /** Corruption of redundant data, once for each segment. `reclaim` replaces such segments. */
  takeDamage(): CorruptSegment | undefined {
    return this.#maintenance.takeDamage()
  }

  /**
   * Verifies the next chunk of the backend in the background. Returns true at the end of a pass.
   */
  scrubSome(): boolean {
    return this.#maintenance.scrubSome()
  }

  /** Rewrites all files that have garbage, in the background. */
  defragment(done: Completion): void {
    const openError = failpointText('defragOpenFileError')
    if (openError !== undefined) {
      this.#options.defer(() => done(new Error(openError)))
      return
    }
    const finish: Completion = (error) => {
      const text = failpointText('defragdbFail')
      const failure = text === undefined ? error : new Error(text)
      if (failure !== undefined) done(failure)
      else passFailpoint('defragBeforeRename', () => done(undefined))
    }
    passFailpoint('defragBeforeCopy', () =>
      this.#maintenance.reclaim('any-garbage', (error) => {
        const failure = error ?? this.#reads.rejection()
        if (failure === undefined) this.#compactEngine(finish)
        else done(failure)
      }),
    )
  }

  #compactEngine(done: Completion): void {
    try {
      // LevelDB writes its memtable, and then a copy of its live entries.
      this.#options.space?.claimForMerge(this.#writer.memtableBytes + this.#small.bytes)
    } catch (failure) {
      done(failure as Error)
      return
    }
    const end = this.#reads.begin()
    const range = { start: SEGMENT_LIST_RANGE.start, end: WHOLE_RANGE.end }
    this.#engine.compactRange(range, (failure) => {
      end()
      if (failure instanceof UnreadableStore) this.#writer.fail(failure)
      done(failure)
    })
  }

  /**
   * Flushes durably, and closes the engine once the reads in flight have finished. From this call
   * on, new reads fail with STOPPED and the store must not change. A second call waits for the
   * first; it happens when a member shuts down while it installs a snapshot.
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
      this.#reads.afterReads(() => this.#engine.close((error) => finish(failure ?? error)))
    })
  }
}
