import { errors } from '../../base/errors.js'
import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import type { PendingReason } from '../../base/leader-preference.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { LeaderPriorities } from '../raft/leader-priorities.js'
import type { Leadership } from '../raft/leadership.js'
import type { RunState } from '../run-state.js'
import type { LeadershipTransfer } from './leadership-transfer.js'

/** Election timeouts for which a voter must be fit and up to date before it gets leadership. */
const STABLE_TIMEOUTS = 30
/** Each failure of a voter multiplies that time by this factor. */
const BACKOFF_FACTOR = 4
const FAILURES_MAX = 4
/**
 * If a leader loses leadership to a fault within this many election timeouts, its term as leader
 * counts as a failure.
 */
const PROVEN_TIMEOUTS = 3600

/** The voter that should lead instead of this leader, and why it does not yet. */
export interface PendingHandover {
  readonly member: MemberId
  readonly reason: PendingReason
}

interface PreferredLeaderOptions
  extends Pick<MemberOptions, 'log' | 'network' | 'node' | 'settings'> {
  readonly current: Pick<CurrentState, 'confState'>
  readonly runState: Pick<RunState, 'isDraining'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId'>
  readonly priorities: LeaderPriorities
  readonly transfer: Pick<LeadershipTransfer, 'start'>
}

/**
 * Hands leadership over to a voter with a higher priority. Every member counts the failures of
 * leaders, so the backoff survives both the restart of the failing member and a change of leader.
 */
export class PreferredLeader {
  readonly #options: PreferredLeaderOptions
  readonly #failures = new Map<MemberId, number>()
  /** When each preferred voter last lagged or was partitioned, monotonic ms. */
  readonly #laggedMs = new Map<MemberId, number>()
  #leader = { id: NO_MEMBER, sinceMs: 0 }
  #ticks = 0
  /** The commit index at the previous check. A voter that lacks it is lagging. */
  #committed = 0
  /** The preferred voters that were partitioned at the previous check. */
  #partitioned: readonly MemberId[] = []
  #pending: PendingHandover | undefined

  constructor(options: PreferredLeaderOptions) {
    this.#options = options
  }

  /** As of the last check; undefined on a follower, and on a leader that no voter outranks. */
  get pending(): PendingHandover | undefined {
    return this.#options.leadership.isLeader ? this.#pending : undefined
  }

  /** Called each `tickMs`. */
  tick(nowMs: number): void {
    const { leadership, node, priorities, settings } = this.#options
    const { leaderId } = leadership
    if (leaderId !== NO_MEMBER && leaderId !== this.#leader.id) this.#onLeader(leaderId, nowMs)
    if (!leadership.isLeader || ++this.#ticks % settings.electionTicks !== 0) return
    priorities.rankSuccessors()
    this.#check(nowMs)
    this.#committed = node.committed
  }

  #onLeader(leaderId: MemberId, nowMs: number): void {
    const { current, priorities, settings } = this.#options
    const { id, sinceMs } = this.#leader
    const wasPreferred = priorities.priorityOf(id) > priorities.priorityOf(leaderId)
    if (nowMs - sinceMs >= PROVEN_TIMEOUTS * settings.electionTimeoutMs) this.#failures.delete(id)
    else if (wasPreferred && !priorities.wasTransferPlanned) this.#onFailure(id)
    for (const known of this.#failures.keys()) {
      if (!current.confState.voters.includes(known)) this.#failures.delete(known)
    }
    this.#leader = { id: leaderId, sinceMs: nowMs }
    this.#laggedMs.clear()
    this.#pending = undefined
  }

  #onFailure(id: MemberId): void {
    this.#failures.set(id, Math.min(FAILURES_MAX, (this.#failures.get(id) ?? 0) + 1))
  }

  #check(nowMs: number): void {
    const { current, node, priorities, runState, settings } = this.#options
    this.#pending = undefined
    const preferred = current.confState.voters
      .filter((id) => priorities.priorityOf(id) > settings.leaderPriority)
      .sort((a, b) => priorities.compare(a, b))
    if (preferred.length === 0) return
    const { leadTransferee, progress } = node.status()
    for (const id of preferred) {
      if ((progress.get(id)?.match ?? 0) < this.#committed) this.#laggedMs.set(id, nowMs)
    }
    // A voter must be partitioned at two consecutive checks, because members notice at different
    // times that another voter has stopped or started.
    const partitioned = preferred.filter((id) => priorities.isPartitioned(id))
    for (const id of partitioned) if (this.#partitioned.includes(id)) this.#laggedMs.set(id, nowMs)
    this.#partitioned = partitioned
    if (leadTransferee !== NO_MEMBER || runState.isDraining) return
    for (const member of preferred) {
      const reason = this.#obstacle(member, nowMs)
      if (reason === undefined) {
        this.#handOver(member, nowMs)
        return
      }
      this.#pending ??= { member, reason }
    }
  }

  #obstacle(id: MemberId, nowMs: number): PendingReason | undefined {
    const { network, priorities, settings } = this.#options
    const activeSinceMs = network.activeSinceMs(id)
    const fitSinceMs = priorities.fitSinceMs(id)
    const laggedMs = this.#laggedMs.get(id) ?? Number.NEGATIVE_INFINITY
    if (priorities.isHeld) return 'moved'
    if (activeSinceMs === undefined || !priorities.isResponding(id)) return 'unreachable'
    if (fitSinceMs === undefined) return 'unhealthy'
    if (this.#partitioned.includes(id)) return 'partitioned'
    if (laggedMs === nowMs) return 'lagging'
    const failures = this.#failures.get(id) ?? 0
    const stableMs = nowMs - Math.max(activeSinceMs, fitSinceMs, laggedMs, this.#leader.sinceMs)
    const neededMs = STABLE_TIMEOUTS * BACKOFF_FACTOR ** failures * settings.electionTimeoutMs
    if (stableMs >= neededMs) return undefined
    return failures > 0 ? 'backoff' : 'stabilizing'
  }

  #handOver(target: MemberId, nowMs: number): void {
    const { log, priorities, settings, transfer } = this.#options
    log.info('handing over leadership to a member with a higher priority', {
      'transferee-member-id': idToHex(target),
      'leader-priority': priorities.priorityOf(target),
    })
    // The next attempt needs a whole stable period again.
    this.#laggedMs.set(target, nowMs)
    transfer.start(target, 2 * settings.electionTimeoutMs, (failure) => {
      if (failure === undefined) return
      this.#onFailure(target)
      log.warn('leadership transfer failed', { error: errors[failure].message })
    })
  }
}
