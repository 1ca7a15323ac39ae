import { buggify, mark } from '../base/buggify.js'
import { type LogIndex, logIndex } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { Snapshot } from '../wire/raftpb.js'
import { CatchingUp } from './catching-up.js'
import type { CurrentState } from './current-state.js'
import type { MemberOptions } from './member-options.js'
import type { OnFatal } from './member-parts.js'
import type { RaftLoop } from './raft-loop.js'
import type { RunState } from './run-state.js'

const NOTHING = new Uint8Array(0)
/** What the log in memory may take while the member rests: small entries all fit. */
const REST_BYTES_MAX = 4 * 1024 ** 2
/** Payload after which a snapshot is saved: a start reads all behind the last one into memory. */
export const UNSAVED_BYTES_MAX = 32 * 1024 ** 2
/** With many v2 keys snapshots are large: the log grows to so many times their size. */
const LOG_PER_SNAPSHOT = 4
/** With little memory: so many times `logBytesMax`. Making a snapshot takes memory too. */
const UNSAVED_SHARE = 1.5

export interface SnapshotKeeperOptions
  extends Pick<
    MemberOptions,
    | 'clock'
    | 'log'
    | 'makeRoom'
    | 'node'
    | 'scheduler'
    | 'settings'
    | 'snapshotIndex'
    | 'storage'
    | 'wal'
  > {
  readonly current: Pick<CurrentState, 'confState' | 'state'>
  readonly runState: Pick<RunState, 'isStopped'>
  readonly loop: Pick<RaftLoop, 'appliedBytes' | 'writeDeferred'>
  readonly onFatal: OnFatal
}

/**
 * Decides when the log is replaced by a snapshot: on disk every `snapshotCount` entries, or sooner
 * when they are large; in memory as soon as more entries than a slow follower may need are kept.
 * The backend is made durable before a snapshot is, so the log is never cut above what the backend
 * has.
 */
export class SnapshotKeeper {
  readonly #options: SnapshotKeeperOptions
  /** Who needs what comes behind a snapshot. */
  readonly catchingUp: CatchingUp
  /** Where the newest snapshot on disk ends. */
  savedIndex: LogIndex
  #isSaving = false
  #cutThrough: LogIndex | undefined
  /** The log on disk is to begin anew too. */
  #isSaveDue = false
  /** The loop's `appliedBytes` beyond which the next snapshot is due. */
  #dueAtBytes: number
  /** Runs when nothing holds a saved snapshot: no write is to be refused for its memory. */
  readonly #freeSaved = (): void => this.#options.makeRoom?.(0)

  constructor(options: SnapshotKeeperOptions) {
    this.#options = options
    const { clock, current, log, node, storage } = options
    this.catchingUp = new CatchingUp({ clock, log, node, storage })
    this.savedIndex = options.snapshotIndex
    this.#dueAtBytes = this.#bytesBehind(0)
    if (current.state.membership.downgrade.isEnabled) this.cutThrough(storage.lastIndex())
  }

  /** The snapshot of the state as it is applied now. */
  current(applied: LogIndex): Snapshot {
    const { makeRoom, storage } = this.#options
    const { confState, state } = this.#options.current
    const term = storage.term(applied)
    invariant(typeof term === 'number', 'the applied entry is in the log')
    return { data: state.v2.saveNoCopy(makeRoom), metadata: { confState, index: applied, term } }
  }

  /** Cuts the log in memory, and saves a snapshot when it is time (or `isForced`). */
  maybeSave(applied: LogIndex, isForced: boolean): void {
    if (this.#cutThrough !== undefined && applied >= this.#cutThrough) this.#isSaveDue = true
    this.#cut(applied)
    const { loop, settings } = this.#options
    const isDue =
      this.#isSaveDue ||
      applied - this.savedIndex > settings.snapshotCount ||
      loop.appliedBytes > this.#dueAtBytes ||
      buggify('member/snapshot-early')
    if (this.#isSaving || applied <= this.savedIndex || !(isDue || isForced)) return
    this.#save(applied)
  }

  /**
   * Puts a snapshot in the place of the entries up to this one as soon as it is applied, in memory
   * and on disk: an older etcd that joins, or takes over the data, does not survive all of them.
   */
  cutThrough(index: LogIndex): void {
    this.#cutThrough = index
  }

  #cutAll(applied: LogIndex): void {
    this.#cutThrough = undefined
    const { storage } = this.#options
    const { confState } = this.#options.current
    if (applied < storage.firstIndex()) return
    storage.createSnapshot({ index: applied, data: NOTHING, confState })
    storage.compact(applied)
  }

  #cut(applied: LogIndex): void {
    if (this.#cutThrough !== undefined && applied >= this.#cutThrough) this.#cutAll(applied)
    const { storage, settings } = this.#options
    const { confState } = this.#options.current
    const { catchUpEntries: keep, logBytesMax = Number.POSITIVE_INFINITY } = settings
    const slackMax = settings.cutSlackEntries ?? 1
    const slack = buggify('member/cut-log-at-once') ? Math.min(1, slackMax) : slackMax
    let wanted = applied - keep
    let required = 0
    if (storage.payloadBytes > logBytesMax) {
      required = Math.min(applied, storage.cutFor(logBytesMax))
      // Down to half of the limit, so that this is not repeated for each entry.
      wanted = Math.max(wanted, Math.min(applied, storage.cutFor(logBytesMax / 2)))
    } else if (applied - storage.firstIndex() < keep + slack) return
    const cut = this.catchingUp.cutFor(logIndex(wanted), logIndex(required))
    if (cut < storage.firstIndex()) return
    mark('member/log-cut')
    storage.createSnapshot({ index: applied, data: NOTHING, confState })
    storage.compact(cut)
  }

  /**
   * At rest: lets go of large entries, but for those that the leader knows a member to lack. Anyone
   * else who asks for them gets a snapshot.
   */
  forgetLarge(applied: LogIndex): void {
    const { node, storage } = this.#options
    const { confState } = this.#options.current
    const matches = [...node.status().progress.values()].map(({ match }) => match)
    const cut = logIndex(Math.min(applied, storage.cutFor(REST_BYTES_MAX), ...matches))
    if (cut < storage.firstIndex()) return
    storage.createSnapshot({ index: applied, data: NOTHING, confState })
    storage.compact(cut)
  }

  /** How much payload may follow a snapshot of this size. */
  #bytesBehind(snapshotBytes: number): number {
    const { logBytesMax = Number.POSITIVE_INFINITY } = this.#options.settings
    const usualBytes = Math.max(UNSAVED_BYTES_MAX, LOG_PER_SNAPSHOT * snapshotBytes)
    return Math.min(usualBytes, UNSAVED_SHARE * logBytesMax)
  }

  #save(applied: LogIndex): void {
    const { log, loop, onFatal, storage, wal } = this.#options
    const { state } = this.#options.current
    const snapshot = this.current(applied)
    this.#isSaving = true
    this.#isSaveDue = false
    this.#dueAtBytes = loop.appliedBytes + this.#bytesBehind(snapshot.data.length)
    log.info('triggering snapshot', {
      'local-member-applied-index': applied,
      'local-member-snapshot-index': this.savedIndex,
      'local-member-snapshot-count': this.#options.settings.snapshotCount,
    })
    // A snapshot that a stop overtakes is not saved, and nothing is wrong with that.
    const fail = (failure: Error): void => {
      if (!this.#options.runState.isStopped) onFatal('failed to save snapshot', failure)
    }
    state.backend.flush(true, (flushFailure) => {
      if (flushFailure !== undefined) {
        fail(flushFailure)
        return
      }
      // A snapshot that no committed state in the log backs is not started from.
      loop.writeDeferred()
      wal.saveSnapshot(snapshot, (saveFailure) => {
        this.#isSaving = false
        if (saveFailure !== undefined) {
          fail(saveFailure)
          return
        }
        // A received snapshot may have overtaken this one.
        if (applied > this.savedIndex) this.savedIndex = applied
        if (this.#options.makeRoom !== undefined) this.#options.scheduler.soon(this.#freeSaved)
        log.info('saved snapshot', { 'snapshot-index': applied })
        const cut = storage.firstIndex() - 1
        if (cut > 0) log.info('compacted Raft logs', { 'compact-index': cut })
      })
    })
  }
}
