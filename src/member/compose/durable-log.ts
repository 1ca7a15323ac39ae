import { threshold } from '../../base/fault-injection/buggify.js'
import { type LogIndex, logIndex } from '../../base/ids.js'
import { payloadsSize } from '../../core/raft/entry-size.js'
import type { Clock } from '../../ports/clock.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { Wal } from '../../store/wal/wal.js'
import { WalError } from '../../store/wal/wal-error.js'
import type { Snapshot } from '../../wire/raftpb.js'
import type { Done, MemberWal } from '../ports.js'
import { DiskLatency } from './disk-latency.js'

/**
 * Maximum entries of an inline write. A small write is faster inline than through the thread pool.
 */
const INLINE_ENTRIES_MAX = 8
/**
 * Maximum payload of an inline write; a large write gains nothing from blocking the main thread.
 */
const INLINE_BYTES_MAX = 128 * 1024
/** If writes take longer than this, they go to the thread pool, ms. */
const FAST_MS_MAX = 0.5
/** The same limit for writes with pauses between them, as a single sequential client makes them. */
const FAST_MS_MAX_SPACED = 1

type Write = Parameters<MemberWal['save']>[0]

/**
 * The WAL and the snapshot files. A small write is done inline, on the main thread, as long as the
 * disk is fast enough; that saves the round trip through the thread pool.
 */
export class DurableLog implements MemberWal {
  readonly #wal: Wal
  readonly #snapshots: SnapshotFiles
  readonly #clock: Clock
  readonly #walFilesMax: number
  readonly #snapshotFilesMax: number
  readonly #beforeSmallWrite: () => void
  readonly #latency = new DiskLatency(FAST_MS_MAX, FAST_MS_MAX_SPACED)
  readonly #saves: { readonly snapshot: Snapshot; readonly done: Done }[] = []
  /** Index of the newest snapshot that a restart would use. Older files may be purged. */
  #releasedIndex: LogIndex
  /** Index of the newest snapshot that is recorded in the WAL. */
  #recordedIndex: LogIndex
  /** The commit index that was last handed to the WAL. */
  #commit: LogIndex
  /** When the last inline write ended, monotonic ms. */
  #unblockedMs = Number.NEGATIVE_INFINITY

  constructor(options: {
    readonly wal: Wal
    readonly snapshots: SnapshotFiles
    /** Index of the snapshot that the WAL continues from; 0 if there is none. */
    readonly snapshotIndex: LogIndex
    /** The commit index in the WAL. */
    readonly commit: LogIndex
    readonly clock: Clock
    readonly walFilesMax: number
    readonly snapshotFilesMax: number
    /**
     * Called before a small write, which blocks this thread or wakes one that may take its CPU
     * core.
     */
    readonly beforeSmallWrite: () => void
  }) {
    this.#wal = options.wal
    this.#snapshots = options.snapshots
    this.#releasedIndex = options.snapshotIndex
    this.#recordedIndex = options.snapshotIndex
    this.#commit = options.commit
    this.#clock = options.clock
    this.#walFilesMax = options.walFilesMax
    this.#snapshotFilesMax = options.snapshotFilesMax
    this.#beforeSmallWrite = options.beforeSmallWrite
  }

  get queuedBytes(): number {
    return this.#wal.queuedBytes
  }

  releaseBuffers(): void {
    this.#wal.releaseBuffers()
  }

  save(write: Write, done: Done): void {
    if (write.hardState !== undefined) this.#commit = write.hardState.commit
    const index = this.#recordedIndex
    const commitsSnapshot = index > this.#releasedIndex && write.mustSync && this.#commit >= index
    if (!commitsSnapshot) {
      this.#write(write, done)
      return
    }
    this.#write(write, (failure) => {
      if (failure === undefined) this.#release(index)
      done(failure)
    })
  }

  #write(write: Write, done: Done): void {
    const inline = isSmall(write) ? this.#saveInline(write) : 'refused'
    if (inline === 'refused') this.#wal.save(write, done)
    else done(inline === 'saved' ? undefined : inline)
  }

  /** Saves are serialized: a received snapshot can arrive while a local one is being saved. */
  saveSnapshot(snapshot: Snapshot, done: Done): void {
    this.#saves.push({ snapshot, done })
    if (this.#saves.length === 1) this.#saveNext()
  }

  #saveNext(): void {
    const save = this.#saves[0]
    if (save === undefined) return
    const finish = (failure: Error | undefined): void => {
      this.#saves.shift()
      save.done(failure)
      this.#saveNext()
    }
    this.#snapshots.save(save.snapshot, (unsaved) => {
      if (unsaved !== undefined) {
        finish(unsaved)
        return
      }
      const { index, term, confState } = save.snapshot.metadata
      // A restart ignores a snapshot above the commit index in the WAL. The commit index of a
      // received snapshot follows its record, and the older files are needed until then.
      const isCommitted = this.#commit >= index
      this.#wal.saveSnapshot({ index, term, confState }, (failure) => {
        if (failure === undefined) {
          this.#recordedIndex = logIndex(Math.max(this.#recordedIndex, index))
          if (isCommitted) this.#release(index)
        }
        finish(failure)
      })
    })
  }

  /**
   * Releases the files that a durable, committed snapshot covers, and purges the WAL at once.
   * Deleting a segment blocks the main thread, and under a heavy load dozens of them would
   * accumulate until the next `purge`.
   */
  #release(index: LogIndex): void {
    this.#releasedIndex = logIndex(Math.max(this.#releasedIndex, index))
    this.#wal.releaseTo(index)
    try {
      this.#wal.purge(this.#walFilesMax)
    } catch (error) {
      // The next `purge` retries, and reports a disk error that persists.
      if (!(error instanceof Error) || error.name !== 'DiskError') throw error
    }
  }

  /** Deletes the files beyond `--max-wals` and `--max-snapshots`. */
  purge(): void {
    this.#wal.purge(this.#walFilesMax)
    this.#snapshots.purge(this.#snapshotFilesMax, this.#releasedIndex)
  }

  close(done: Done): void {
    this.#wal.close(done)
  }

  /**
   * Blocks the main thread. A disk error is returned, to be reported like that of an asynchronous
   * write.
   */
  #saveInline(write: Write): 'saved' | 'refused' | WalError {
    this.#beforeSmallWrite()
    const latency = this.#latency
    if (!latency.isFast()) return 'refused'
    const startedMs = this.#clock.monotonicMs()
    try {
      if (!this.#wal.maybeSaveSync(write)) return 'refused'
    } catch (error) {
      if (error instanceof WalError) return error
      throw error
    }
    const pauseMs = startedMs - this.#unblockedMs
    this.#unblockedMs = this.#clock.monotonicMs()
    latency.onWritten(this.#unblockedMs - startedMs, pauseMs)
    return 'saved'
  }
}

function isSmall({ entries }: Write): boolean {
  if (entries.length === 0 || entries.length > threshold('wal/inline-entries', INLINE_ENTRIES_MAX))
    return false
  return payloadsSize(entries) <= threshold('wal/inline-bytes', INLINE_BYTES_MAX)
}
