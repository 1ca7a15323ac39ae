import { buggify, mark } from '../../base/buggify.js'
import { failpoint } from '../../base/failpoints.js'
import { type LogIndex, logIndex, type Term, term } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { ROW_KEY_BYTES, writeRevision } from '../../core/mvcc/row-key.js'
import type { TombstoneRun } from '../../core/mvcc/rows.js'
import type { Completion, EngineBatch, KeyValueEngine } from '../../ports/key-value-engine.js'
import { UNUSED_RANGE } from './buckets.js'
import { LateRows } from './late-rows.js'
import type { RecentRows } from './recent-rows.js'
import type { SmallBuckets } from './small-buckets.js'

/** Less stays in the engine's memory at rest: it is not worth a file of its own. */
const EMPTIED_BYTES_MIN = 1024 * 1024

export interface BatchWriterOptions {
  readonly engine: KeyValueEngine
  readonly defer: (task: () => void) => void
  /** The engine failed. Called once. */
  readonly onFailure: (failure: Error) => void
  readonly recent: RecentRows
  readonly small: SmallBuckets
  readonly recentBytesMax: number
  /** A batch was written, and no other flush waits. */
  readonly onWritten: () => void
}

/** When a batch is large enough to be written: see `BackendOptions`. */
interface BatchLimits {
  readonly batchChangesMax: number
  readonly batchBytesMax: number
}

/**
 * How many times as many bytes rows that came many at once may have beside other changes: what
 * comes behind a large deletion must not wait until that is written.
 */
const MANY_SHARE = 4

interface Flush {
  readonly sync: boolean
  readonly done: Completion | undefined
  /** Called when the batch is closed: later changes are not in it. */
  readonly onCut: (() => void) | undefined
}

/**
 * Takes the changes to the engine: all since the last flush in one atomic batch, together with the
 * consistent index, so that after a crash the log is replayed from exactly there. At most one batch
 * is being written; the next one grows meanwhile.
 */
export class BatchWriter {
  readonly #options: BatchWriterOptions
  readonly #small: SmallBuckets
  /** Changes of rows since the last flush. */
  #batch: EngineBatch | undefined
  #rowBytes = 0
  /** Of those, and of the bytes in flight, what came as many rows at once. */
  #manyBytes = 0
  #manyBytesInFlight = 0
  readonly #late = new LateRows()
  #bytesInFlight = 0
  /** From the cut of a batch until its flushes were called back: no other batch begins. */
  #isWriting = false
  /** Written since the engine was last asked to empty its buffer. */
  #bufferedBytes = 0
  /**
   * Some batch was written without being synced; of those of an earlier process nothing is known.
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

  /** The last log entry whose effects are in the changes. */
  get index(): LogIndex {
    return this.#index
  }

  /** The term of that entry. */
  get term(): Term {
    return this.#term
  }

  /** What survives the end of the process. */
  get writtenIndex(): LogIndex {
    return this.#writtenIndex
  }

  /** What survives a power loss. */
  get durableIndex(): LogIndex {
    return this.#durableIndex
  }

  /** Whether there is anything that a flush would write. */
  get isDirty(): boolean {
    const isChanged = this.#batch !== undefined || !this.#late.isEmpty || this.#small.isChanged
    return isChanged || this.#index > this.#writtenIndex
  }

  /** Whether a flush would have to wait: for the one before, or for rows that are prepared. */
  get isBusy(): boolean {
    return this.#isWriting || !this.#late.isEmpty
  }

  /** Whether a batch is being written. */
  get isWriting(): boolean {
    return this.#isWriting
  }

  /** Whether the changes since the last flush are enough for one, and it need not wait. */
  isDue({ batchBytesMax, batchChangesMax }: BatchLimits): boolean {
    const batch = this.#batch
    if (batch === undefined || batch.count === 0 || this.isBusy) return false
    const isFull = batch.count >= batchChangesMax || this.collectedBytes >= batchBytesMax
    return isFull || buggify('backend/flush-due')
  }

  /** Whether more waits to be written than the engine can be expected to keep up with. */
  isOverloaded(pendingBytesMax: number): boolean {
    const allowedBytes = pendingBytesMax + Math.min(this.manyBytes, MANY_SHARE * pendingBytesMax)
    const isTooMuch = this.pendingBytes > allowedBytes
    return isTooMuch || buggify('backend/overloaded')
  }

  /** Bytes of all changes since the last flush. */
  get collectedBytes(): number {
    return this.#rowBytes + this.#small.changedBytes
  }

  /** Bytes that are only in memory so far, those being written included. */
  get pendingBytes(): number {
    return this.collectedBytes + this.#bytesInFlight
  }

  /** Of these, the bytes of rows that came many at once. */
  get manyBytes(): number {
    return this.#manyBytes + this.#manyBytesInFlight
  }

  setIndex(index: LogIndex, entryTerm: Term): void {
    invariant(index >= this.#index, 'the consistent index never goes back')
    this.#index = index
    this.#term = entryTerm
  }

  /** Adds a row under the engine's key, which may change afterwards; `bytes` is what it takes. */
  putRow(key: Uint8Array, value: Uint8Array, bytes: number): void {
    this.#changes().put(key, value)
    this.#rowBytes += bytes
  }

  /** Adds many rows, in pieces; `bytes` is what they take. See ManyTombstones for `done`. */
  putMany(run: TombstoneRun, bytes: number, done: () => void): void {
    const isFirst = this.#late.isEmpty
    this.#late.add(run, done)
    this.#rowBytes += bytes
    this.#manyBytes += bytes
    if (isFirst) this.#options.defer(() => this.#prepare())
  }

  #prepare(): void {
    if (this.#failure !== undefined) {
      this.#late.forget()
      return
    }
    const batch = this.#changes()
    this.#late.some((key, value) => batch.put(key, value))
    if (!this.#late.isEmpty) this.#options.defer(() => this.#prepare())
    else if (!this.#isWriting && this.#waiting.length > 0) this.#write()
  }

  /** Adds what belongs to no bucket: it waits for nothing, and no one waits for it. */
  put(key: Uint8Array, value: Uint8Array): void {
    this.putRow(key, value, 0)
  }

  delete(key: Uint8Array): void {
    this.deleteRow(key)
  }

  deleteRow(key: Uint8Array): void {
    this.#changes().delete(key)
  }

  /**
   * Writes everything up to now. With `sync` it is on disk when `done` comes, else it survives the
   * end of the process. While a batch is being written, calls are gathered into the next one.
   */
  flush(sync: boolean, done: Completion | undefined, onCut: (() => void) | undefined): void {
    this.#waiting.push({ sync, done, onCut })
    if (this.#failure !== undefined) this.#refuse(this.#failure)
    else if (!this.isBusy) this.#write()
  }

  /** Rows that are written are no longer kept in memory; those that are being written are. */
  forgetWritten(): void {
    if (!this.#isWriting) this.#options.recent.dropOldest(0)
  }

  /**
   * Has the engine move what was written from its memory into its files, where that is much.
   * LevelDB does so for a compaction of any range, and one without keys gives it no other work.
   */
  emptyEngineBuffer(): void {
    if (this.#bufferedBytes < EMPTIED_BYTES_MIN || this.#failure !== undefined) return
    this.#bufferedBytes = 0
    // An engine that fails here fails the next write too, which reports it.
    this.#options.engine.compactRange(UNUSED_RANGE, () => undefined)
  }

  /** The engine failed to write or read: nothing is written from here on. */
  fail(failure: Error): void {
    if (this.#failure !== undefined) return
    this.#failure = failure
    this.#options.onFailure(failure)
    this.#refuse(failure)
  }

  /** Those who wait get the failure: a member that stops must get to its end all the same. */
  #refuse(failure: Error): void {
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
    const batch = this.#cut()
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
      this.#manyBytesInFlight = 0
      this.#writtenIndex = written
      this.#hasUnsynced = !sync
      if (sync) this.#durableIndex = written
      const { recent, recentBytesMax } = this.#options
      recent.dropOldest(buggify('backend/drop-rows') ? 0 : recentBytesMax)
      this.#finish(flushes)
    })
  }

  /** Everything that is to be written, in one batch; later changes go into the next one. */
  #cut(): EngineBatch {
    invariant(this.#late.isEmpty, 'a batch has all rows of its revisions')
    const batch = this.#changes()
    // The consistent index is in every batch, and only there.
    failpoint('commitBeforePreCommitHook')
    this.#small.setMeta('consistent_index', counterBytes(this.#index))
    this.#small.setMeta('term', counterBytes(this.#term))
    failpoint('commitAfterPreCommitHook')
    this.#bytesInFlight = this.collectedBytes
    this.#manyBytesInFlight = this.#manyBytes
    this.#manyBytes = 0
    this.#small.moveInto(batch)
    this.#batch = undefined
    this.#rowBytes = 0
    this.#options.recent.cut()
    return batch
  }

  /** Those who waited see the engine at the index written last: only then the next batch begins. */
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
