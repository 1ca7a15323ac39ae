import { buggify, mark } from '../../base/fault-injection/buggify.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { type LogIndex, logIndex, type Term, term } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { runSteps, type Steps, wait } from '../../base/scheduling/steps.js'
import { ROW_KEY_BYTES, writeRevision } from '../../core/mvcc/row-key.js'
import type { Completion, KeyValueEngine } from '../../ports/key-value-engine.js'
import type { SpaceGate } from '../../ports/space-gate.js'
import type { SegmentSet } from '../segments/segment-set.js'
import { UNUSED_RANGE } from './buckets.js'
import type { RowBuffer } from './row-buffer.js'
import { RowChanges } from './row-changes.js'
import type { SmallBuckets } from './small-buckets.js'

/** An idle engine keeps a smaller memtable than this: it is not worth a table file of its own. */
const MEMTABLE_FLUSH_BYTES_MIN = 1024 * 1024
/** The size at which the engine writes its memtable to a table file. */
const MEMTABLE_BYTES_MAX = 8 * 1024 * 1024

interface BatchWriterOptions {
  readonly engine: KeyValueEngine
  readonly defer: (task: () => void) => void
  /** A write or read of the backend failed. Called once. */
  readonly onFailure: (failure: Error) => void
  readonly segments: SegmentSet
  readonly small: SmallBuckets
  readonly space: SpaceGate | undefined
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
 * Writes all changes since the last flush as one atomic batch: first the rows, which are appended
 * to the segments and synced, and then one engine batch with everything else. That batch has the
 * segments' new lengths and the consistent index, so after a crash the WAL is replayed from exactly
 * that entry. At most one batch is in flight; the next one accumulates meanwhile.
 */
export class BatchWriter {
  readonly #options: BatchWriterOptions
  readonly #small: SmallBuckets
  /** The changes of bucket `key` since the last flush. */
  changes = new RowChanges()
  /** Those of the batch in flight, until its rows can be read from the segments. */
  #appending: RowChanges | undefined
  #smallBytesInFlight = 0
  /** True from sealing a batch until its callbacks have run. No other batch starts meanwhile. */
  #isWriting = false
  #isWaitingForSpace = false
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
    const isChanged = !this.changes.isEmpty || this.#small.changeCount > 0
    return isChanged || this.#index > this.#writtenIndex
  }

  /** Whether a batch is being written. */
  get isWriting(): boolean {
    return this.#isWriting
  }

  /** Whether the changes since the last flush fill a batch, and a flush would not have to wait. */
  isDue({ batchBytesMax, batchChangesMax }: BatchLimits): boolean {
    const count = this.changes.count + this.#small.changeCount
    if (count === 0 || this.#isWriting) return false
    const isFull = count >= batchChangesMax || this.#collectedBytes >= batchBytesMax
    return isFull || buggify('backend/flush-due')
  }

  /** Whether more bytes are pending than the engine can be expected to keep up with. */
  isOverloaded(pendingBytesMax: number): boolean {
    const bulkBytes = this.changes.bulkBytes + (this.#appending?.bulkBytes ?? 0)
    const allowedBytes =
      pendingBytesMax + Math.min(bulkBytes, BULK_ALLOWANCE_FACTOR * pendingBytesMax)
    const isTooMuch = this.pendingBytes > allowedBytes
    return isTooMuch || buggify('backend/overloaded')
  }

  /** Bytes of all changes since the last flush. */
  get #collectedBytes(): number {
    return this.changes.bytes + this.#small.changedBytes
  }

  /** Bytes that are only in memory so far, including the batch in flight. */
  get pendingBytes(): number {
    return this.bufferedRowBytes + this.#small.changedBytes + this.#smallBytesInFlight
  }

  /** Upper estimate of the table file that the engine may write at any batch. */
  get memtableBytes(): number {
    return Math.min(this.#bufferedBytes, MEMTABLE_BYTES_MAX)
  }

  /** Size of the rows that are not in a segment yet. */
  get bufferedRowBytes(): number {
    return this.changes.bytes + (this.#appending?.bytes ?? 0)
  }

  /** The rows that are not in a segment yet, oldest first. */
  get buffers(): readonly RowBuffer[] {
    const { rows } = this.changes
    return this.#appending === undefined ? [rows] : [this.#appending.rows, rows]
  }

  /** The value of a row that is not in a segment yet; undefined for any other. */
  bufferedRow(main: number, sub: number): Uint8Array | undefined {
    return this.changes.rows.get(main, sub) ?? this.#appending?.rows.get(main, sub)
  }

  setIndex(index: LogIndex, entryTerm: Term): void {
    invariant(index >= this.#index, 'the consistent index never decreases')
    this.#index = index
    this.#term = entryTerm
  }

  /** See `Backend.flush`. */
  flush(sync: boolean, done: Completion | undefined, onCut: (() => void) | undefined): void {
    // Periodic flushes would pile up while a batch waits for the disk.
    const isPeriodic = !sync && done === undefined && onCut === undefined
    if (!isPeriodic || this.#waiting.length === 0) this.#waiting.push({ sync, done, onCut })
    if (this.#failure !== undefined) this.#failWaiting(this.#failure)
    else if (!this.#isWriting) this.#write()
  }

  /**
   * Frees the segments' write buffer, and makes the engine flush a large memtable to its files.
   * LevelDB does this before compacting any range, and a range without keys causes no other work.
   */
  releaseMemory(): void {
    if (!this.#isWriting) this.#options.segments.releaseBuffer()
    if (this.#bufferedBytes < MEMTABLE_FLUSH_BYTES_MIN || this.#failure !== undefined) return
    if (this.#options.space?.mustWait(this.memtableBytes)) return
    this.#bufferedBytes = 0
    // If the engine fails here, the next write fails too and reports it.
    this.#options.engine.compactRange(UNUSED_RANGE, () => undefined)
  }

  /** Records that a read or write failed. Nothing is written from then on. */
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

  #write(): void {
    if (this.#failure !== undefined || this.#waitsForSpace()) return
    const flushes = this.#waiting
    this.#waiting = []
    const sync = flushes.some((flush) => flush.sync) || buggify('backend/sync-flush')
    if (flushes.length > 1) mark('backend/flushes-gathered')
    this.#isWriting = true
    for (const flush of flushes) flush.onCut?.()
    const needsSync = sync && (this.#hasUnsynced || this.#options.segments.hasUnlistedFiles)
    if (!this.isDirty && !needsSync) {
      this.#options.defer(() => this.#finish(flushes))
      return
    }
    runSteps(this.#writeBatch(sync), (failure) => {
      if (failure === undefined) {
        this.#finish(flushes)
        return
      }
      this.#waiting.unshift(...flushes)
      if (this.#failure === undefined) this.fail(failure)
      else this.#failWaiting(this.#failure)
    })
  }

  /** A failed write of the engine cannot be repeated, so a batch starts only if it fits. */
  #waitsForSpace(): boolean {
    const { space } = this.#options
    if (this.#isWaitingForSpace) return true
    const bytes = (): number => this.pendingBytes + this.memtableBytes
    if (!this.isDirty || !space?.mustWait(bytes())) return false
    this.#isWaitingForSpace = true
    space.waitFor(bytes, () => {
      this.#isWaitingForSpace = false
      this.#write()
    })
    return true
  }

  *#writeBatch(sync: boolean): Steps {
    const { engine, segments, space } = this.#options
    const [changes, written] = [this.changes, this.#index]
    failpoint('beforeStartDBTxn')
    const batch = engine.batch()
    failpoint('afterStartDBTxn')
    // The consistent index is in every batch, and only there.
    failpoint('commitBeforePreCommitHook')
    this.#small.setMeta('consistent_index', counterBytes(this.#index))
    this.#small.setMeta('term', counterBytes(this.#term))
    failpoint('commitAfterPreCommitHook')
    this.#smallBytesInFlight = this.#small.changedBytes
    this.#small.moveInto(batch)
    this.#appending = changes
    this.changes = new RowChanges()
    try {
      yield* segments.append(changes.rows.rows(), changes.seals)
      segments.commit(batch, changes)
    } catch (error) {
      batch.discard()
      throw error
    }
    this.#appending = undefined
    // Another program may have filled the disk while the rows were synced.
    const bytes = (): number => this.#smallBytesInFlight + this.memtableBytes
    if (space?.mustWait(bytes())) yield* wait((done) => space.waitFor(bytes, () => done(undefined)))
    failpoint('beforeCommit')
    yield* wait((done) => batch.write({ sync }, done))
    failpoint('afterCommit')
    this.#small.onWritten()
    this.#bufferedBytes += this.#smallBytesInFlight
    this.#smallBytesInFlight = 0
    this.#writtenIndex = written
    this.#hasUnsynced = !sync
    if (sync) {
      this.#durableIndex = written
      segments.onDurable()
    }
  }

  /** Runs the callbacks before the next batch starts, so they see the backend at `writtenIndex`. */
  #finish(flushes: readonly Flush[]): void {
    for (const flush of flushes) flush.done?.(undefined)
    this.#isWriting = false
    if (this.#waiting.length > 0) this.#write()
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
