import { errors } from '../../base/errors.js'
import { idToHex, type MemberId, memberId } from '../../base/ids.js'
import type { Alarm } from '../../core/apply/alarms.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import { backendBytesOf } from '../../member/admission/quota.js'
import type { Member } from '../../member/member.js'
import type { BackendUsage, BackendUsageOutcome } from '../../net/peer/calls/backend-usage.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { AlarmRequest } from '../../wire/rpc.js'

/** Interval at which `NoSpaceDisarmer.check` is called, ms. */
export const NOSPACE_CHECK_MS = 1000
/** Every backend must be at most this fraction of its member's quota. */
const QUOTA_SHARE_MAX = 0.75
/** How long that must hold before the alarm is disarmed, ms. */
const DELAY_MS_MIN = 5000
/** The maximum delay, ms. An alarm that returns within this time doubles the delay. */
const DELAY_MS_MAX = 600_000
const ALL_MEMBERS = memberId(0n)

/**
 * What this member reports to the leader. If the newest revision is compacted, its tombstones are
 * left out: only a write lets a compaction free them, and the alarm rejects that write.
 */
export function backendUsageOf(
  member: Pick<Member, 'appliedIndex' | 'backend' | 'settings' | 'store'>,
): BackendUsage {
  const { appliedIndex, backend, settings, store } = member
  const awaitsWrite =
    store.compactedRevision === store.currentRevision && backend.inUseBytes < settings.quotaBytes
  const tombstoneBytes = awaitsWrite ? backendBytesOf(store.history.newestTombstones) : 0
  return {
    sizeBytes: backend.inUseBytes - tombstoneBytes,
    quotaBytes: Number.isFinite(settings.quotaBytes) ? settings.quotaBytes : -1,
    appliedIndex,
  }
}

export interface NoSpaceDisarmerOptions {
  readonly member: Pick<
    Member,
    | 'alarms'
    | 'appliedIndex'
    | 'backend'
    | 'id'
    | 'isLeader'
    | 'isServing'
    | 'membership'
    | 'propose'
    | 'settings'
    | 'store'
  >
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
  readonly fetchUsage: (peer: ClusterMember) => Promise<BackendUsageOutcome>
}

/** One period in which the alarm is active and this member is the leader. */
interface AlarmPeriod {
  /** No write adds data after this entry, so a member that has applied it has its final size. */
  readonly index: number
  /** Since when every check has found enough space on every member. */
  hasSpaceSinceMs: number | undefined
  /** The last reason that was logged for each member, so that it is not repeated. */
  readonly loggedReasons: Map<MemberId, string>
}

/**
 * Disarms the NOSPACE alarms once every member, learners included, is well below its quota. Only
 * the leader acts. A member whose size is unknown keeps the alarms active: it may be the full one.
 */
export class NoSpaceDisarmer {
  readonly #options: NoSpaceDisarmerOptions
  #period: AlarmPeriod | undefined
  #isChecking = false
  #delayMs = DELAY_MS_MIN
  #disarmedAtMs = Number.NEGATIVE_INFINITY

  constructor(options: NoSpaceDisarmerOptions) {
    this.#options = options
  }

  /** Makes no request unless this member is the leader and an alarm is active. */
  async check(): Promise<void> {
    if (!this.#isResponsible) {
      this.#period = undefined
      return
    }
    if (this.#isChecking) return
    this.#isChecking = true
    try {
      this.#period ??= this.#beginPeriod()
      await this.#checkMembers(this.#period)
    } finally {
      this.#isChecking = false
    }
  }

  get #isResponsible(): boolean {
    const { member } = this.#options
    return member.isServing && member.isLeader && member.alarms.isActive('NOSPACE')
  }

  #beginPeriod(): AlarmPeriod {
    const { clock, member } = this.#options
    const hasReturned = clock.monotonicMs() - this.#disarmedAtMs < DELAY_MS_MAX
    this.#delayMs = hasReturned ? Math.min(2 * this.#delayMs, DELAY_MS_MAX) : DELAY_MS_MIN
    return { index: member.appliedIndex, hasSpaceSinceMs: undefined, loggedReasons: new Map() }
  }

  async #checkMembers(period: AlarmPeriod): Promise<void> {
    const { clock, fetchUsage, member } = this.#options
    const verdicts = await Promise.all(
      member.membership.members().map(async (peer) => {
        const usage = peer.id === member.id ? backendUsageOf(member) : await fetchUsage(peer)
        return this.#hasSpace(period, peer.id, usage)
      }),
    )
    if (period !== this.#period || !this.#isResponsible) return
    if (verdicts.includes(false)) {
      period.hasSpaceSinceMs = undefined
      return
    }
    const nowMs = clock.monotonicMs()
    period.hasSpaceSinceMs ??= nowMs
    if (nowMs - period.hasSpaceSinceMs < this.#delayMs) return
    this.#disarmedAtMs = nowMs
    // The alarms of members that have been removed are among these.
    const alarms = member.alarms.list(ALL_MEMBERS, 'NOSPACE')
    const results = await Promise.all(alarms.map((alarm) => this.#disarm(alarm)))
    if (!results.includes(false)) this.#period = undefined
  }

  #hasSpace(period: AlarmPeriod, id: MemberId, usage: BackendUsageOutcome): boolean {
    const reason = obstacleOf(usage, period.index)
    if (reason === undefined) return true
    if (period.loggedReasons.get(id) !== reason) {
      period.loggedReasons.set(id, reason)
      this.#options.log.warn('cannot disarm the NOSPACE alarm automatically yet', {
        'member-id': idToHex(id),
        reason,
      })
    }
    return false
  }

  /** Resolves to whether the alarm was disarmed. */
  #disarm({ memberId: memberID }: Alarm): Promise<boolean> {
    const { log, member } = this.#options
    const request = AlarmRequest.encode({ action: 'DEACTIVATE', memberID, alarm: 'NOSPACE' })
    const fields = { 'member-id': idToHex(memberID) }
    return new Promise((resolve) => {
      member.propose('alarm', request, (outcome) => {
        if (outcome.kind === 'applied') log.info('automatically disarmed the NOSPACE alarm', fields)
        else {
          const error = errors[outcome.code].message
          log.warn('failed to disarm the NOSPACE alarm; retrying', { ...fields, error })
        }
        resolve(outcome.kind === 'applied')
      })
    })
  }
}

/** Why a member keeps the alarm active; undefined if it does not. */
function obstacleOf(usage: BackendUsageOutcome, index: number): string | undefined {
  if (usage === 'unreachable') return 'the member is unreachable; start it or remove it'
  if (usage === 'unsupported')
    return 'the member does not report its backend size; check it, then run etcdctl alarm disarm'
  if (usage.appliedIndex < index) return 'the member has not caught up with the leader'
  if (usage.quotaBytes < 0 || usage.sizeBytes <= usage.quotaBytes * QUOTA_SHARE_MAX)
    return undefined
  return `the backend is above ${QUOTA_SHARE_MAX * 100}% of its quota; delete keys and compact`
}
