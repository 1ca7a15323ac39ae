import { buggify, mark, threshold } from '../../base/fault-injection/buggify.js'
import { type LogIndex, logIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { runInSlices } from '../../base/scheduling/sliced-work.js'
import type { FrozenStore } from '../../core/v2store/frozen-store.js'
import type { StoreScope } from '../../core/v2store/store-json.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { SnapshotMetadata } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { OnFatal } from '../ports.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { RunState } from '../run-state.js'
import { CatchUpRetention } from './catch-up-retention.js'

const NOTHING = new Uint8Array(0)
/** Payload that the in-memory Raft log keeps while the member is idle; small entries all fit. */
const IDLE_BYTES_MAX = 4 * 1024 ** 2
/**
 * Applied payload that triggers a snapshot. A restart loads all entries after the last snapshot.
 */
export const UNSAVED_BYTES_MAX = 32 * 1024 ** 2
/**
 * A large v2 store makes snapshots large, so the payload may grow to this multiple of their size.
 */
const LOG_PER_SNAPSHOT = 4
/**
 * The payload since the last snapshot is capped at this multiple of `logBytesMax`, because a
 * restart holds that payload in memory.
 */
const UNSAVED_SHARE = 1.5
/**
 * A large snapshot takes seconds to save. Meanwhile the payload may grow to this multiple of
 * `logBytesMax`.
 */
const UNSAVED_SHARE_MAX = 2 * UNSAVED_SHARE

/** The membership and the v2 store as of one entry. Later entries do not change it. */
export interface CapturedSnapshot {
  readonly metadata: SnapshotMetadata
  readonly v2: FrozenStore
  /** Encodes a small v2 store synchronously, and a large one over many event-loop iterations. */
  readonly encode: (done: (failure: Error | undefined, snapshot?: LargeSnapshot) => void) => void
}

export interface SnapshotterOptions
  extends Pick<
    MemberOptions,
    'clock' | 'log' | 'node' | 'scheduler' | 'settings' | 'snapshotIndex' | 'storage' | 'wal'
  > {
  readonly current: Pick<CurrentState, 'confState' | 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly loop: Pick<RaftLoop, 'appliedBytes' | 'poke' | 'writeDeferred'>
  readonly onFatal: OnFatal
}

/**
 * Decides when to save Raft snapshots and truncate the Raft log. A snapshot is saved every
 * `snapshotCount` entries, or sooner if the entries are large. The in-memory log is truncated as
 * soon as it holds more entries than a slow follower may need. The backend is synced before a
 * snapshot is saved, so the WAL is never released beyond what the backend has.
 */
export class Snapshotter {
  readonly #options: SnapshotterOptions
  /** Followers that still need the entries after the snapshot that they were sent. */
  readonly catchingUp: CatchUpRetention
  /** Index of the newest snapshot on disk. */
  savedIndex: LogIndex
  #isSaving = false
  #isSuspended = false
  #onSaved: (() => void) | undefined
  /** The snapshot that is being saved takes more than one event-loop iteration to encode. */
  #isLarge = false
  /** The loop's `appliedBytes` at the newest snapshot that this member has saved. */
  #savedAtBytes = 0
  #cutThrough: LogIndex | undefined
  /** `cutThrough` requires a snapshot on disk too. */
  #isSaveDue = false
  /**
   * The v2 store's `nestedTies` at the newest snapshot. After a rollback, 2.0.0 would replay their
   * expiry in another order, so a snapshot replaces that entry.
   */
  #savedNestedTies = 0
  /** The loop's `appliedBytes` beyond which the next snapshot is due. */
  #dueAtBytes: number

  constructor(options: SnapshotterOptions) {
    this.#options = options
    const { clock, current, log, node, settings, storage } = options
    this.catchingUp = new CatchUpRetention({ clock, log, node, sizes: settings.retention, storage })
    this.savedIndex = options.snapshotIndex
    this.#dueAtBytes = this.#bytesUntilNext(0)
    if (current.state.membership.downgrade.isEnabled) this.cutThrough(storage.lastIndex())
  }

  /** Whether new writes must wait for the snapshot, or a restart might not fit in memory. */
  get isBehind(): boolean {
    if (!this.#isLarge) return false
    const { logBytesMax = Number.POSITIVE_INFINITY } = this.#options.settings
    return this.#options.loop.appliedBytes - this.#savedAtBytes > UNSAVED_SHARE_MAX * logBytesMax
  }

  /** Captures the current state; `applied` is the applied index. `scope` selects the v2 nodes. */
  capture(applied: LogIndex, scope: StoreScope = 'all'): CapturedSnapshot {
    const { scheduler, storage } = this.#options
    const { confState, state } = this.#options.current
    const term = storage.term(applied)
    invariant(typeof term === 'number', 'the applied entry is in the Raft log')
    const metadata = { confState, index: applied, term }
    const v2 = (scope === 'all' ? state.v2 : state.v2.clusterData()).freeze()
    const encode: CapturedSnapshot['encode'] = (done) =>
      runInSlices(
        v2.encode(),
        (task) => scheduler.soon(task),
        (failure, data) => done(failure, data && { data, metadata }),
      )
    return { metadata, v2, encode }
  }

  /** Starts no save until `resume`. Calls `done` once none is in flight, at once in most cases. */
  suspend(done: () => void): void {
    this.#isSuspended = true
    if (this.#isSaving) this.#onSaved = done
    else done()
  }

  /** A received snapshot is now the newest on disk. */
  resume(savedIndex: LogIndex): void {
    this.#isSuspended = false
    this.savedIndex = savedIndex
    this.#savedNestedTies = 0
  }

  /** Truncates the in-memory Raft log, and saves a snapshot if one is due or `isForced` is set. */
  maybeSave(applied: LogIndex, isForced: boolean): void {
    if (this.#cutThrough !== undefined && applied >= this.#cutThrough) this.#isSaveDue = true
    this.#truncate(applied)
    const { current, loop, settings } = this.#options
    const isDue =
      this.#isSaveDue ||
      current.state.v2.nestedTies > this.#savedNestedTies ||
      applied - this.savedIndex > settings.snapshotCount ||
      loop.appliedBytes > this.#dueAtBytes ||
      buggify('member/snapshot-early')
    if (this.#isSuspended) return
    if (this.#isSaving || applied <= this.savedIndex || !(isDue || isForced)) return
    this.#save(applied)
  }

  /**
   * Replaces the entries up to `index` with a snapshot, in memory and on disk, as soon as they are
   * applied. Some of them would crash an older etcd that joins the cluster or imports the data.
   */
  cutThrough(index: LogIndex): void {
    this.#cutThrough = index
  }

  #truncateAll(applied: LogIndex): void {
    this.#cutThrough = undefined
    const { storage } = this.#options
    const { confState } = this.#options.current
    if (applied < storage.firstIndex()) return
    storage.createSnapshot({ index: applied, data: NOTHING, confState })
    storage.compact(applied)
  }

  #truncate(applied: LogIndex): void {
    if (this.#cutThrough !== undefined && applied >= this.#cutThrough) this.#truncateAll(applied)
    const { storage, settings } = this.#options
    const { confState } = this.#options.current
    const { catchUpEntries: keep, logBytesMax = Number.POSITIVE_INFINITY } = settings
    const slackMax = settings.cutSlackEntries ?? 1
    const slack = buggify('member/cut-log-at-once') ? Math.min(1, slackMax) : slackMax
    let wanted = applied - keep
    let required = 0
    if (storage.payloadBytes > logBytesMax) {
      required = Math.min(applied, storage.compactionIndexFor(logBytesMax))
      // Truncate to half of the limit, so that this does not repeat for every entry.
      wanted = Math.max(wanted, Math.min(applied, storage.compactionIndexFor(logBytesMax / 2)))
    } else if (applied - storage.firstIndex() < keep + slack) return
    const cut = this.catchingUp.compactionIndexFor(logIndex(wanted), logIndex(required))
    if (cut < storage.firstIndex()) return
    invariant(cut <= applied, 'only applied entries are truncated from the Raft log')
    mark('member/log-cut')
    storage.createSnapshot({ index: applied, data: NOTHING, confState })
    storage.compact(cut)
  }

  /**
   * Drops large entries while the member is idle, except those that the leader knows a follower to
   * lack. Any other follower that needs them gets a snapshot.
   */
  dropLargeEntries(applied: LogIndex): void {
    const { node, storage } = this.#options
    const { confState } = this.#options.current
    const matches = [...node.status().progress.values()].map(({ match }) => match)
    const cut = logIndex(Math.min(applied, storage.compactionIndexFor(IDLE_BYTES_MAX), ...matches))
    if (cut < storage.firstIndex()) return
    storage.createSnapshot({ index: applied, data: NOTHING, confState })
    storage.compact(cut)
  }

  /** How much payload may be applied after a snapshot of this size before the next one is due. */
  #bytesUntilNext(snapshotBytes: number): number {
    const { logBytesMax = Number.POSITIVE_INFINITY } = this.#options.settings
    const usualBytes = Math.max(
      threshold('member/unsaved-bytes', UNSAVED_BYTES_MAX),
      LOG_PER_SNAPSHOT * snapshotBytes,
    )
    return Math.min(usualBytes, UNSAVED_SHARE * logBytesMax)
  }

  #save(applied: LogIndex): void {
    const { log, loop, runState } = this.#options
    const { state } = this.#options.current
    const captured = this.capture(applied)
    const { appliedBytes } = loop
    this.#isSaving = true
    this.#isSaveDue = false
    this.#savedNestedTies = state.v2.nestedTies
    log.info('triggering snapshot', {
      'local-member-applied-index': applied,
      'local-member-snapshot-index': this.savedIndex,
      'local-member-snapshot-count': this.#options.settings.snapshotCount,
    })
    state.backend.flush(true, (flushFailure) => {
      if (flushFailure !== undefined) {
        this.#fail(flushFailure)
        return
      }
      this.#isLarge = true
      captured.encode((failure, snapshot) => {
        if (snapshot === undefined) this.#fail(failure)
        else if (runState.isStopped) this.#endSave(appliedBytes)
        else {
          this.#dueAtBytes = appliedBytes + this.#bytesUntilNext(snapshot.data.length)
          this.#isLarge = 'chunks' in snapshot.data
          this.#write(snapshot, appliedBytes)
        }
      })
    })
  }

  #write(snapshot: LargeSnapshot, appliedBytes: number): void {
    const { log, loop, storage, wal } = this.#options
    const { index } = snapshot.metadata
    // A restart ignores a snapshot whose index is above the commit index in the WAL.
    loop.writeDeferred()
    wal.saveSnapshot(snapshot, (failure) => {
      if (failure !== undefined) {
        this.#fail(failure)
        return
      }
      this.savedIndex = index
      log.info('saved snapshot', { 'snapshot-index': index })
      const cut = storage.firstIndex() - 1
      if (cut > 0) log.info('compacted Raft logs', { 'compact-index': cut })
      this.#endSave(appliedBytes)
    })
  }

  #endSave(appliedBytes: number): void {
    if (this.isBehind) this.#options.loop.poke()
    this.#isSaving = false
    this.#isLarge = false
    this.#savedAtBytes = appliedBytes
    const onSaved = this.#onSaved
    this.#onSaved = undefined
    onSaved?.()
  }

  /** A shutdown can interrupt the save; that is not a fatal error. */
  #fail(failure: Error | undefined): void {
    if (!this.#options.runState.isStopped) this.#options.onFatal('failed to save snapshot', failure)
  }
}
