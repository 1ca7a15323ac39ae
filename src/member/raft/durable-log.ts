import { isError } from '../../base/any-realm.js'
import { type LogIndex, logIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { payloadsSize } from '../../core/raft/entry-size.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { Wal } from '../../store/wal/wal.js'
import type { Done, MemberWal } from '../ports.js'

/** Limits of a small write, whose latency matters more than batching the messages to peers. */
const SMALL_ENTRIES_MAX = 8
const SMALL_BYTES_MAX = 128 * 1024

type Write = Parameters<MemberWal['save']>[0]

/** The WAL and the snapshot files. Purges both once a newer snapshot has made them obsolete. */
export class DurableLog implements MemberWal {
  readonly #wal: Wal
  readonly #snapshots: SnapshotFiles
  readonly #walFilesMax: number
  readonly #snapshotFilesMax: number
  readonly #beforeSmallWrite: () => void
  readonly #saves: { readonly snapshot: LargeSnapshot; readonly done: Done }[] = []
  /** Index of the newest snapshot that a restart would use. Older files may be purged. */
  #releasedIndex: LogIndex
  /** Index of the newest snapshot that is recorded in the WAL. */
  #recordedIndex: LogIndex
  /** The commit index that was last handed to the WAL. */
  #commit: LogIndex

  constructor(options: {
    readonly wal: Wal
    readonly snapshots: SnapshotFiles
    /** Index of the snapshot that the WAL continues from; 0 if there is none. */
    readonly snapshotIndex: LogIndex
    /** The commit index in the WAL. */
    readonly commit: LogIndex
    readonly walFilesMax: number
    readonly snapshotFilesMax: number
    /** Called before a small write, which wakes a thread that may take this thread's CPU core. */
    readonly beforeSmallWrite: () => void
  }) {
    this.#wal = options.wal
    this.#snapshots = options.snapshots
    this.#releasedIndex = options.snapshotIndex
    this.#recordedIndex = options.snapshotIndex
    this.#commit = options.commit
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
    if (isSmall(write)) this.#beforeSmallWrite()
    if (write.hardState !== undefined) {
      this.#commit = write.hardState.commit
      const lastIndex = write.entries.at(-1)?.index ?? this.#wal.lastIndex
      invariant(this.#commit <= lastIndex || !this.#wal.isOpen, 'the WAL has every committed entry')
    }
    const index = this.#recordedIndex
    const commitsSnapshot = index > this.#releasedIndex && write.mustSync && this.#commit >= index
    if (!commitsSnapshot) {
      this.#wal.save(write, done)
      return
    }
    this.#wal.save(write, (failure) => {
      if (failure === undefined) this.#release(index)
      done(failure)
    })
  }

  /** Saves are serialized. */
  saveSnapshot(snapshot: LargeSnapshot, done: Done): void {
    this.#saves.push({ snapshot, done })
    if (this.#saves.length === 1) this.#saveNext()
  }

  #saveNext(): void {
    const save = this.#saves[0]
    if (save === undefined) return
    const finish = (failure: Error | undefined): void => {
      this.#saves.shift()
      // `done` may start a save itself.
      const hasNext = this.#saves.length > 0
      save.done(failure)
      if (hasNext) this.#saveNext()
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
        if (failure !== undefined) {
          finish(failure)
          return
        }
        this.#recordedIndex = logIndex(Math.max(this.#recordedIndex, index))
        if (isCommitted) this.#release(index)
        this.#snapshots.writeSpare(save.snapshot, () => finish(undefined))
      })
    })
  }

  /**
   * Releases the files that a durable, committed snapshot covers, and purges the WAL at once.
   * Under a heavy load, dozens of segments would accumulate until the next `purge`.
   */
  #release(index: LogIndex): void {
    invariant(index <= this.#recordedIndex, 'files are released only for a snapshot in the WAL')
    this.#releasedIndex = logIndex(Math.max(this.#releasedIndex, index))
    this.#wal.releaseTo(index)
    try {
      this.#wal.purge(this.#walFilesMax)
    } catch (error) {
      // The next `purge` retries, and reports a disk error that persists.
      if (!isError(error) || error.name !== 'DiskError') throw error
    }
  }

  /** Deletes the files beyond `--max-wals` and `--max-snapshots`. */
  purge(): void {
    this.#wal.purge(this.#walFilesMax)
    this.#snapshots.purge(this.#snapshotFilesMax, this.#releasedIndex)
  }

  /** Deletes every WAL segment that a restart does not need, unless `--max-wals` is 0. */
  purgeForSpace(): void {
    this.#wal.purge(Math.min(1, this.#walFilesMax), false)
  }

  close(done: Done): void {
    this.#wal.close(done)
  }
}

function isSmall({ entries }: Write): boolean {
  if (entries.length === 0 || entries.length > SMALL_ENTRIES_MAX) return false
  return payloadsSize(entries) <= SMALL_BYTES_MAX
}
