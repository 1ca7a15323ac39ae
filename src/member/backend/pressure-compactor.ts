import { errors } from '../../base/errors.js'
import { mark } from '../../base/fault-injection/buggify.js'
import { goDuration } from '../../base/format/go-duration.js'
import { NO_MEMBER, revision } from '../../base/ids.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { Scheduler } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { CompactionRequest } from '../../wire/rpc.js'
import type { Member } from '../member.js'
import { historyRowCount, measureHistoryRow } from './history-size.js'
import { MemoryDemand, type MemoryUsage } from './memory-demand.js'
import { RevisionAges } from './revision-ages.js'

/** Interval at which `PressureCompactor.check` is called, ms. */
export const PRESSURE_CHECK_MS = 100
/** History is compacted above this fraction of the quota, where NOSPACE can also be disarmed. */
const QUOTA_START_SHARE = 0.75
/** One compaction aims at this fraction of the history. */
const STEP_SHARE = 1 / 4
/** A compaction must free this fraction of the quota or of the process, or it is not worth it. */
const FREED_SHARE_MIN = 0.02
/** History below this fraction of the quota or of the process is not what fills it. */
const FILLING_SHARE_MIN = 0.1
/** The history is measured again once the backend has changed by this fraction of the quota. */
const REMEASURED_SHARE = 0.01
/** The memory of a history row: its link in the key index, and its entry in a segment's table. */
const ROW_MEMORY_BYTES = 48
/** With its share of a deleted key, a row takes up to this multiple of that. */
const DELETED_KEY_FACTOR = 4
/** Delay after a proposal that has failed, ms. */
const RETRY_MS = 1000

/** What a member is running out of. */
export type PressureCause = 'quota' | 'memory'

/** Why it does not compact: there is too little history, or the history must still be retained. */
export type PressureObstacle = 'live_data' | 'retention'

export interface PressureCompactorOptions {
  readonly member: Pick<
    Member,
    'alarms' | 'backend' | 'isServing' | 'leaderId' | 'nowMs' | 'propose' | 'settings' | 'store'
  >
  /** History younger than this is never compacted, ms (`--pressure-compaction-retention`). */
  readonly retentionMs: number
  /** Undefined if the memory use is unknown. */
  readonly memory: MemoryUsage | undefined
  readonly scheduler: Pick<Scheduler, 'soon'>
  readonly log: Log
}

/** What is known about one MVCC store. A snapshot from the leader replaces it. */
interface Tracked {
  readonly store: MvccStore
  readonly ages: RevisionAges
  readonly demand: MemoryDemand
  /** The average backend size of a history row, and the state in which it was measured. */
  measured?: { readonly rowBytes: number; readonly inUseBytes: number; readonly atMs: number }
  /** The last step's fraction of the revisions, and the `freedRowCount` that it had to reach. */
  lastStep?: { readonly share: number; readonly freedRowCountMin: number }
}

/**
 * Compacts the oldest history before this member reaches its quota, or rejects writes for lack of
 * memory. Every member acts for itself, because a follower may be the fullest, and the leader may
 * run etcd. Members that act at once start from the same compacted revision, so their steps overlap
 * and do not add up.
 */
export class PressureCompactor {
  /** The compactions that this member has proposed with success. */
  readonly counts: Record<PressureCause, number> = { quota: 0, memory: 0 }
  /** For each cause, why the last check could not compact although it had to. */
  readonly obstacles = new Map<PressureCause, PressureObstacle>()
  readonly #options: PressureCompactorOptions
  #tracked: Tracked | undefined
  /** Whether a measurement or a proposal is in flight. */
  #isBusy = false
  #retryMs = Number.NEGATIVE_INFINITY

  constructor(options: PressureCompactorOptions) {
    this.#options = options
  }

  /** Takes constant time, unless the backend is near its quota. */
  check(): void {
    const { member, memory } = this.#options
    if (!member.isServing) return
    const nowMs = member.nowMs()
    const tracked = this.#track(nowMs)
    const { store, demand } = tracked
    const needsMemory = memory !== undefined && demand.check(memory, store.revisionCount, nowMs)
    // The effect of any compaction, including a client's, is known only once it has finished.
    if (this.#isBusy || store.isCompacting || nowMs < this.#retryMs) return
    if (member.leaderId === NO_MEMBER || member.alarms.isActive('CORRUPT')) return
    this.obstacles.clear()
    if (needsMemory && this.#stepForMemory(tracked, memory))
      demand.onCompaction(memory, store.revisionCount, nowMs)
    else this.#checkQuota(tracked, nowMs)
  }

  #track(nowMs: number): Tracked {
    const { member, retentionMs } = this.#options
    const { store } = member
    if (this.#tracked?.store !== store) {
      const demand = new MemoryDemand(store.revisionCount)
      this.#tracked = { store, demand, ages: new RevisionAges(retentionMs) }
    }
    const obsoleteRowCount = historyRowCount(store) + store.freedRowCount
    this.#tracked.ages.record(nowMs, { revision: store.currentRevision, obsoleteRowCount })
    return this.#tracked
  }

  #stepForMemory(tracked: Tracked, memory: MemoryUsage): boolean {
    // Far above the limit, the loss of a little history would end no rejection.
    const excessShare = 1 - 1 / memory.usedShare
    const freedShareMin = Math.max(FREED_SHARE_MIN, excessShare / DELETED_KEY_FACTOR)
    return this.#step(tracked, 'memory', memory.usedBytes() / ROW_MEMORY_BYTES, freedShareMin)
  }

  #checkQuota(tracked: Tracked, nowMs: number): void {
    const { member, retentionMs, scheduler } = this.#options
    const { inUseBytes } = member.backend
    const { quotaBytes } = member.settings
    if (inUseBytes <= quotaBytes * QUOTA_START_SHARE) return
    const { measured, store } = tracked
    // Deletions make history without changing the size. They are measured before they expire.
    const isCurrent =
      measured !== undefined &&
      nowMs - measured.atMs < retentionMs &&
      Math.abs(inUseBytes - measured.inUseBytes) < quotaBytes * REMEASURED_SHARE
    if (isCurrent) {
      this.#step(tracked, 'quota', quotaBytes / measured.rowBytes, FREED_SHARE_MIN)
      return
    }
    this.#isBusy = true
    measureHistoryRow(store, scheduler, (rowBytes) => {
      this.#isBusy = false
      tracked.measured = { rowBytes, inUseBytes: member.backend.inUseBytes, atMs: member.nowMs() }
      this.check()
    })
  }

  /**
   * Proposes one compaction, unless it would free less than `freedShareMin` of `capacityRows`: the
   * size of the quota or of the process, in history rows.
   */
  #step(
    tracked: Tracked,
    cause: PressureCause,
    capacityRows: number,
    freedShareMin: number,
  ): boolean {
    const { ages, lastStep, store } = tracked
    const { expired } = ages
    const from = Math.max(0, store.compactedRevision)
    const historyRows = historyRowCount(store)
    const rowsMin = capacityRows * freedShareMin
    const expiredRows = (expired?.obsoleteRowCount ?? 0) - store.freedRowCount
    if (expired === undefined || expired.revision <= from || expiredRows < rowsMin) {
      const isFilling = historyRows >= Math.max(rowsMin, capacityRows * FILLING_SHARE_MIN)
      this.obstacles.set(cause, isFilling ? 'retention' : 'live_data')
      return false
    }
    const wantedRows = Math.min(expiredRows, Math.max(rowsMin, historyRows * STEP_SHARE))
    // Revisions that only created keys free nothing. Doubling gets past them in a few steps.
    const hasMissed = lastStep !== undefined && store.freedRowCount < lastStep.freedRowCountMin
    const share = Math.min(
      1,
      Math.max(wantedRows / expiredRows, hasMissed ? 2 * lastStep.share : 0),
    )
    const step = { share, freedRowCountMin: store.freedRowCount + wantedRows / 2 }
    this.#propose(cause, from + Math.ceil((expired.revision - from) * share), () => {
      tracked.lastStep = step
    })
    return true
  }

  /** Calls `onCompacted` once the revision is compacted, whether by this proposal or another. */
  #propose(cause: PressureCause, at: number, onCompacted: () => void): void {
    const { log, member, retentionMs } = this.#options
    const fields = {
      cause,
      revision: at,
      'current-revision': member.store.currentRevision,
      retention: goDuration(retentionMs),
    }
    this.#isBusy = true
    // Entries that compact need no user, here or in etcd.
    member.propose(
      'compaction',
      CompactionRequest.encode({ revision: revision(at) }),
      (outcome) => {
        this.#isBusy = false
        if (outcome.kind === 'applied') {
          mark('member/pressure-compaction')
          this.counts[cause]++
          log.info('compacted the oldest history to keep accepting writes', fields)
          onCompacted()
        } else if (outcome.code === 'COMPACTED') onCompacted()
        else if (outcome.code !== 'STOPPED') {
          this.#retryMs = member.nowMs() + RETRY_MS
          const error = errors[outcome.code].message
          log.warn('failed to compact the oldest history; retrying', { ...fields, error })
        }
      },
    )
  }
}
