import { type LogIndex, logIndex } from '../../base/ids.js'
import { payloadsSize } from '../../core/raft/entry-size.js'
import type { Clock } from '../../ports/clock.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { Wal } from '../../store/wal/wal.js'
import { WalError } from '../../store/wal/wal-error.js'
import type { Snapshot } from '../../wire/raftpb.js'
import type { Done, MemberLog } from '../member-parts.js'
import { DiskPace } from './disk-pace.js'

/**
 * A write of at most so many entries may block the thread: alone it is sooner done than handed
 * over.
 */
const INLINE_ENTRIES_MAX = 8
/** The same for their payload: the disk takes a large write no sooner for being waited for. */
const INLINE_BYTES_MAX = 128 * 1024
/** A write that takes longer than this, ms, is better done beside the thread. */
const QUICK_MS_MAX = 0.5
/** The same for writes with pauses between them, as one caller makes them. */
const QUICK_MS_MAX_SPACED = 1
/**
 * The same while other threads of the process are busy: to hand a write over, and to be woken
 * again, can take milliseconds each then. So long may a pause be.
 */
const QUICK_MS_MAX_CROWDED = 10

type Write = Parameters<MemberLog['save']>[0]

/**
 * The member's log: the write-ahead log and the snapshot files beside it. A few entries that come
 * alone are written on the thread, which spares the way through the pool, as long as the disk is
 * quick enough for that.
 */
export class DurableLog implements MemberLog {
  readonly #wal: Wal
  readonly #snapshots: SnapshotFiles
  readonly #clock: Clock
  readonly #walFilesMax: number
  readonly #snapshotFilesMax: number
  readonly #beforeSmallWrite: () => void
  readonly #isCrowded: () => boolean
  readonly #pace = new DiskPace(QUICK_MS_MAX, QUICK_MS_MAX_SPACED)
  readonly #crowdedPace = new DiskPace(QUICK_MS_MAX_CROWDED)
  readonly #saves: { readonly snapshot: Snapshot; readonly done: Done }[] = []
  /** Index of the newest snapshot that the log has a record of. */
  #backed: LogIndex
  /** When the last write ended that blocked the thread. */
  #unblockedMs = Number.NEGATIVE_INFINITY

  constructor(options: {
    readonly wal: Wal
    readonly snapshots: SnapshotFiles
    /** Index of the snapshot that the log goes on from; 0 = none. */
    readonly snapshotIndex: LogIndex
    readonly clock: Clock
    readonly walFilesMax: number
    readonly snapshotFilesMax: number
    /** Such a write keeps the thread, or wakes another one that may take its processor. */
    readonly beforeSmallWrite: () => void
    /** Whether other threads of the process are busy. Default never. */
    readonly isCrowded?: () => boolean
  }) {
    this.#wal = options.wal
    this.#snapshots = options.snapshots
    this.#backed = options.snapshotIndex
    this.#clock = options.clock
    this.#walFilesMax = options.walFilesMax
    this.#snapshotFilesMax = options.snapshotFilesMax
    this.#beforeSmallWrite = options.beforeSmallWrite
    this.#isCrowded = options.isCrowded ?? (() => false)
  }

  get queuedBytes(): number {
    return this.#wal.queuedBytes
  }

  forgetBuffers(): void {
    this.#wal.forgetBuffers()
  }

  save(write: Write, done: Done): void {
    const inline = isSmall(write) ? this.#saveInline(write) : 'refused'
    if (inline === 'refused') this.#wal.save(write, done)
    else done(inline === 'saved' ? undefined : inline)
  }

  /** One after the other: a received snapshot may come while one of our own is being saved. */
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
      this.#wal.saveSnapshot({ index, term, confState }, (failure) => {
        if (failure === undefined) {
          this.#wal.releaseTo(index)
          this.#backed = logIndex(Math.max(this.#backed, index))
        }
        finish(failure)
      })
    })
  }

  /** Removes what is kept beyond `--max-wals` and `--max-snapshots`. */
  purge(): void {
    this.#wal.purge(this.#walFilesMax)
    this.#snapshots.purge(this.#snapshotFilesMax, this.#backed)
  }

  close(done: Done): void {
    this.#wal.close(done)
  }

  /** Blocks the thread. Returns an error of the disk like the one of a write in the thread pool. */
  #saveInline(write: Write): 'saved' | 'refused' | WalError {
    this.#beforeSmallWrite()
    const pace = this.#isCrowded() ? this.#crowdedPace : this.#pace
    if (!pace.isQuick()) return 'refused'
    const startedMs = this.#clock.monotonicMs()
    try {
      if (!this.#wal.maybeSaveSync(write)) return 'refused'
    } catch (error) {
      if (error instanceof WalError) return error
      throw error
    }
    const pauseMs = startedMs - this.#unblockedMs
    this.#unblockedMs = this.#clock.monotonicMs()
    pace.onWritten(this.#unblockedMs - startedMs, pauseMs)
    return 'saved'
  }
}

function isSmall({ entries }: Write): boolean {
  if (entries.length === 0 || entries.length > INLINE_ENTRIES_MAX) return false
  return payloadsSize(entries) <= INLINE_BYTES_MAX
}
