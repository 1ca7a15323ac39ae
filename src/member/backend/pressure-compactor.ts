import { errors } from '../../base/errors.js'
import { mark } from '../../base/fault-injection/buggify.js'
import { goDuration } from '../../base/format/go-duration.js'
import { NO_MEMBER, revision } from '../../base/ids.js'
import type { HistorySize } from '../../core/mvcc/key-index/history-sizes.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import { RevisionAges } from '../../core/mvcc/revision-ages.js'
import type { Log } from '../../ports/log.js'
import { CompactionRequest } from '../../wire/rpc.js'
import { backendBytesOf } from '../admission/quota.js'
import type { Member } from '../member.js'
import { MemoryDemand, type MemoryUsage } from './memory-demand.js'

/** Interval at which `PressureCompactor.check` is called, ms. */
export const PRESSURE_CHECK_MS = 100
/**
 * History is compacted while the backend exceeds this fraction of the quota. Below the same
 * fraction, `--auto-disarm-nospace` disarms the alarm.
 */
const QUOTA_START_SHARE = 0.75
/** One compaction aims to free this fraction of the history. */
const STEP_SHARE = 1 / 4
/** A compaction is proposed only if it frees this fraction of the quota or of the process size. */
const FREED_SHARE_MIN = 0.02
/**
 * While the history takes less than this fraction of the quota or of the process size, live data is
 * reported as the obstacle.
 */
const FILLING_SHARE_MIN = 0.1
/** The memory of a history row: its link in the key index, and its entry in a segment's table. */
const ROW_MEMORY_BYTES = 48
/**
 * A compaction can free up to this multiple of `memoryBytesOf`, because a deleted key also has a
 * slot in the key index, and entries in its hash table and its tree.
 */
const DELETED_KEY_FACTOR = 4
/** The age of a revision is known to this fraction of the retention. */
const SAMPLES_PER_RETENTION = 32
/** Delay after a proposal that has failed, ms. */
const RETRY_MS = 1000

/** What a member is running out of. */
export type PressureCause = 'quota' | 'memory'

/**
 * Why a member does not compact: there is too little history, the history must still be retained,
 * or the tombstones of the newest revision must wait for another write.
 */
export type PressureObstacle = 'live_data' | 'retention' | 'tombstones'

/** The memory that these rows take at least. Values are on disk, but deleted keys are in memory. */
const memoryBytesOf = ({ rowCount, tombstoneBytes }: HistorySize): number =>
  rowCount * ROW_MEMORY_BYTES + tombstoneBytes

export interface PressureCompactorOptions {
  readonly member: Pick<
    Member,
    'alarms' | 'backend' | 'isServing' | 'leaderId' | 'nowMs' | 'propose' | 'settings' | 'store'
  >
  /** History younger than this is never compacted, ms (`--pressure-compaction-retention`). */
  readonly retentionMs: number
  /** Undefined if the memory use is unknown. */
  readonly memory: MemoryUsage | undefined
  readonly log: Log
}

/** What is known about one MVCC store. A snapshot from the leader replaces it. */
interface Tracked {
  readonly store: MvccStore
  readonly ages: RevisionAges
  readonly demand: MemoryDemand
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
  /** For each cause that called for a compaction at the last check, why none was proposed. */
  readonly obstacles = new Map<PressureCause, PressureObstacle>()
  readonly #options: PressureCompactorOptions
  #tracked: Tracked | undefined
  #isProposing = false
  #retryMs = Number.NEGATIVE_INFINITY

  constructor(options: PressureCompactorOptions) {
    this.#options = options
  }

  /** Takes constant time, unless the member is near its quota or its memory limit. */
  check(): void {
    const { member, memory } = this.#options
    if (!member.isServing) return
    const nowMs = member.nowMs()
    const tracked = this.#track(nowMs)
    const { store, demand } = tracked
    const needsMemory = memory !== undefined && demand.check(memory, store.revisionCount, nowMs)
    // The effect of any compaction, including a client's, is known only once it has finished.
    if (this.#isProposing || store.isCompacting || nowMs < this.#retryMs) return
    if (member.leaderId === NO_MEMBER || member.alarms.isActive('CORRUPT')) return
    this.obstacles.clear()
    if (needsMemory && this.#stepForMemory(tracked, memory))
      demand.onCompaction(memory, store.revisionCount, nowMs)
    else this.#stepForQuota(tracked)
  }

  #track(nowMs: number): Tracked {
    const { member, retentionMs } = this.#options
    const { store } = member
    if (this.#tracked?.store !== store) {
      const demand = new MemoryDemand(store.revisionCount)
      const intervalMs = retentionMs / SAMPLES_PER_RETENTION
      this.#tracked = { store, demand, ages: new RevisionAges({ retentionMs, intervalMs }) }
    }
    this.#tracked.ages.record(nowMs, store.currentRevision)
    return this.#tracked
  }

  #stepForMemory(tracked: Tracked, memory: MemoryUsage): boolean {
    // If the memory use is far above the limit, the member would still reject writes after a small
    // compaction. The compaction must therefore be large enough to remove the excess.
    const excessShare = 1 - 1 / memory.usedShare
    const freedShareMin = Math.max(FREED_SHARE_MIN, excessShare / DELETED_KEY_FACTOR)
    return this.#step(tracked, 'memory', memory.usedBytes(), freedShareMin)
  }

  #stepForQuota(tracked: Tracked): void {
    const { backend, settings } = this.#options.member
    if (backend.inUseBytes > settings.quotaBytes * QUOTA_START_SHARE)
      this.#step(tracked, 'quota', settings.quotaBytes, FREED_SHARE_MIN)
  }

  /**
   * Proposes one compaction, unless it would free less than `freedShareMin` of `capacityBytes`,
   * which is the quota or the process size. Returns whether a compaction was proposed.
   */
  #step(
    { ages, store }: Tracked,
    cause: PressureCause,
    capacityBytes: number,
    freedShareMin: number,
  ): boolean {
    const { compactedRevision, currentRevision, history } = store
    const bytesOf = cause === 'quota' ? backendBytesOf : memoryBytesOf
    const freedBytesMin = capacityBytes * freedShareMin
    const tombstoneBytes = bytesOf(history.newestTombstones)
    const historyBytes = bytesOf(history.freeableAt(currentRevision)) + tombstoneBytes
    const expiredBytes =
      ages.expired > compactedRevision ? bytesOf(history.freeableAt(ages.expired)) : 0
    if (expiredBytes < freedBytesMin) {
      const fillingBytes = Math.max(freedBytesMin, capacityBytes * FILLING_SHARE_MIN)
      if (tombstoneBytes >= freedBytesMin) this.obstacles.set(cause, 'tombstones')
      else this.obstacles.set(cause, historyBytes < fillingBytes ? 'live_data' : 'retention')
      return false
    }
    const wantedBytes = Math.max(freedBytesMin, historyBytes * STEP_SHARE)
    const wanted = history.firstRevision((freeable) => bytesOf(freeable) >= wantedBytes)
    this.#propose(cause, Math.min(ages.expired, Math.max(wanted, compactedRevision + 1)))
    return true
  }

  #propose(cause: PressureCause, at: number): void {
    const { log, member, retentionMs } = this.#options
    const fields = {
      cause,
      revision: at,
      'current-revision': member.store.currentRevision,
      retention: goDuration(retentionMs),
    }
    this.#isProposing = true
    // Entries that compact need no user, here or in etcd.
    member.propose(
      'compaction',
      CompactionRequest.encode({ revision: revision(at) }),
      (outcome) => {
        this.#isProposing = false
        if (outcome.kind === 'applied') {
          mark('member/pressure-compaction')
          this.counts[cause]++
          log.info('compacted the oldest history to keep accepting writes', fields)
        } else if (outcome.code !== 'COMPACTED' && outcome.code !== 'STOPPED') {
          this.#retryMs = member.nowMs() + RETRY_MS
          const error = errors[outcome.code].message
          log.warn('failed to compact the oldest history; retrying', { ...fields, error })
        }
      },
    )
  }
}
