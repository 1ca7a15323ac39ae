import { logIndex, type MemberId, NO_MEMBER, type Term } from '../../base/ids.js'
import { isCampaignTransfer } from '../../core/raft/election.js'
import type { RaftMessage } from '../../core/raft/raw-node.js'
import type { Message } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'

/** For this long, a leader that an operator has chosen does not hand over by priority, ms. */
const HOLD_MS = 15 * 60_000
/** Election timeouts are exchanged and compared in multiples of this, ms. */
const TIMEOUT_UNIT_MS = 100
/** Why a leader hands over, as sent in the `index` of MsgTimeoutNow. */
export const TRANSFER_CAUSE = { other: logIndex(0), operator: logIndex(1), fault: logIndex(2) }

/** What this member has last heard from a peer. */
interface Report {
  /** False for etcd. */
  readonly hasPriority: boolean
  readonly priority: number
  readonly timeoutUnits: number
  readonly heardMs: number
  /**
   * Since when the peer has responded without a gap and been fit to lead; undefined if it is not
   * fit.
   */
  readonly fitSinceMs: number | undefined
  /** The voters that the peer cannot reach, as a bit mask; see `#maskOf`. */
  readonly unreached: bigint
}

interface LeaderPrioritiesOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'network' | 'node' | 'settings'> {
  readonly current: Pick<CurrentState, 'confState'>
  /** Whether this member could lead now. */
  readonly isFit: () => boolean
}

/**
 * Knows which voters should lead. Followers report their priority, election timeout and fitness to
 * the leader, which tells each its rank for a failover. The members exchange this in heartbeats:
 * see docs/internals/formats/peer-protocol.md.
 */
export class LeaderPriorities {
  readonly #options: LeaderPrioritiesOptions
  readonly #timeoutUnits: number
  readonly #reports = new Map<MemberId, Report>()
  /** As a leader: the other voters in the order of their campaigns; empty to use their ids. */
  #successors: readonly MemberId[] = []
  /** As a follower: this member's position in that order, or -1. */
  #rank = -1
  /** The targets of the `move-leader` calls in flight. */
  readonly #movingTo = new Set<MemberId>()
  /** The last `move-leader` to this member: the previous leader, and the term that it began. */
  #hold = { from: NO_MEMBER, term: 0, untilMs: 0 }
  /** The last term that began with a transfer for which no fault was reported. */
  #plannedTerm = 0

  constructor(options: LeaderPrioritiesOptions) {
    this.#options = options
    this.#timeoutUnits = Math.ceil(options.settings.electionTimeoutMs / TIMEOUT_UNIT_MS)
  }

  /**
   * This member's position in the order of campaigns after a failover, if its leader has assigned
   * one.
   */
  get rank(): number | undefined {
    return this.#rank < 0 ? undefined : this.#rank
  }

  /** Whether an operator has recently moved leadership here, away from a current voter. */
  get isHeld(): boolean {
    const { clock, current, node } = this.#options
    const { from, term, untilMs } = this.#hold
    const isValid = term === node.term && clock.monotonicMs() < untilMs
    return isValid && current.confState.voters.includes(from)
  }

  /** Whether the previous leader gave up leadership without a fault, as in a graceful shutdown. */
  get wasTransferPlanned(): boolean {
    return this.#plannedTerm === this.#options.node.term
  }

  /** 0 if it is unknown. */
  priorityOf(member: MemberId): number {
    const { id, settings } = this.#options
    return member === id ? settings.leaderPriority : (this.#reports.get(member)?.priority ?? 0)
  }

  /** Whether the follower has responded within an election timeout. */
  isResponding(follower: MemberId): boolean {
    const { clock, settings } = this.#options
    const heardMs = this.#reports.get(follower)?.heardMs ?? Number.NEGATIVE_INFINITY
    return clock.monotonicMs() - heardMs <= settings.electionTimeoutMs
  }

  /** Since when the follower has been fit to lead, monotonic ms; undefined if it is not. */
  fitSinceMs(follower: MemberId): number | undefined {
    return this.isResponding(follower) ? this.#reports.get(follower)?.fitSinceMs : undefined
  }

  /** Whether the follower cannot reach a voter that responds to this leader. */
  isPartitioned(follower: MemberId): boolean {
    const unreached = this.#reports.get(follower)?.unreached ?? 0n
    return (unreached & this.#maskOf((id) => this.isResponding(id))) !== 0n
  }

  /**
   * Negative if `a` is the better successor: by fitness, then connectivity, then priority, then the
   * shorter election timeout. Always 0 while all voters have the same settings.
   */
  compare(a: MemberId, b: MemberId): number {
    if (!this.#hasPreferences) return 0
    const fitness = (id: MemberId): number => (this.fitSinceMs(id) === undefined ? 0 : 1)
    return (
      fitness(b) - fitness(a) ||
      Number(this.isPartitioned(a)) - Number(this.isPartitioned(b)) ||
      this.priorityOf(b) - this.priorityOf(a) ||
      this.#timeoutUnitsOf(a) - this.#timeoutUnitsOf(b)
    )
  }

  /** An operator moves leadership to `target`. Call the returned function when that has ended. */
  onMove(target: MemberId): () => void {
    const { id, node } = this.#options
    if (target === id) this.#beginHold(id, node.term)
    this.#movingTo.add(target)
    return () => this.#movingTo.delete(target)
  }

  /** Called periodically on a leader. */
  rankSuccessors(): void {
    const { current, id: self } = this.#options
    const others = current.confState.voters.filter((id) => id !== self)
    // A member that reports no priority ignores ranks, so its campaign could collide with another.
    const obeysRank = (id: MemberId): boolean => this.#reports.get(id)?.hasPriority !== false
    const isRanked = this.#hasPreferences && others.every(obeysRank)
    this.#successors = isRanked ? others.sort((a, b) => this.compare(a, b) || Number(a - b)) : []
    for (const id of this.#reports.keys()) {
      if (!others.includes(id) && !this.isResponding(id)) this.#reports.delete(id)
    }
  }

  /** Adds this member's part to an outgoing message. */
  annotate(message: RaftMessage): RaftMessage {
    const { id: self, isFit, network, settings } = this.#options
    if (message.type === 'MsgHeartbeatResp') {
      const unreached = this.#maskOf((id) => id !== self && network.activeSinceMs(id) === undefined)
      return {
        ...message,
        index: logIndex(1 + settings.leaderPriority),
        logTerm: this.#timeoutUnits as Term,
        commit: logIndex(isFit() ? 0 : 1),
        vote: unreached === 0n ? undefined : (unreached as MemberId),
      }
    }
    if (message.type === 'MsgTimeoutNow' && this.#movingTo.has(message.to))
      return { ...message, index: TRANSFER_CAUSE.operator }
    if (message.type === 'MsgTimeoutNow' && !isFit())
      return { ...message, index: TRANSFER_CAUSE.fault }
    if (message.type !== 'MsgHeartbeat') return message
    if (settings.leaderPriority === 0 && this.#successors.length === 0) return message
    const index = logIndex(1 + this.#successors.indexOf(message.to))
    return { ...message, index, logTerm: settings.leaderPriority as Term }
  }

  /** Called for each message that Raft has handled. */
  onMessage({ type, from, term, index, logTerm, commit, context, vote }: Message): void {
    if (type === 'MsgTimeoutNow' && index === TRANSFER_CAUSE.operator && term >= this.#hold.term)
      this.#beginHold(from, term + 1)
    // Only the successor is told whether the leader had a fault. That is enough, because the
    // successor is the member that would hand leadership back.
    if (type === 'MsgTimeoutNow' && index !== TRANSFER_CAUSE.fault) this.#plannedTerm = term + 1
    if (type === 'MsgVote' && isCampaignTransfer(context)) this.#plannedTerm = term
    if (type !== 'MsgHeartbeat' && type !== 'MsgHeartbeatResp') return
    const { clock, node } = this.#options
    if (term !== node.term) return
    if (type === 'MsgHeartbeat') {
      this.#rank = index - 1
      if (logTerm === this.priorityOf(from)) return
      // Remember the leader's priority. If the leader fails and this member succeeds it, this
      // member can then tell that the preferred member is missing.
      this.#reports.set(from, {
        hasPriority: true,
        priority: logTerm,
        timeoutUnits: this.#timeoutUnitsOf(from),
        heardMs: Number.NEGATIVE_INFINITY,
        fitSinceMs: undefined,
        unreached: 0n,
      })
      return
    }
    const nowMs = clock.monotonicMs()
    this.#reports.set(from, {
      hasPriority: index > 0,
      priority: Math.max(0, index - 1),
      timeoutUnits: logTerm || this.#timeoutUnits,
      heardMs: nowMs,
      fitSinceMs: commit === 0 ? (this.fitSinceMs(from) ?? nowMs) : undefined,
      unreached: vote ?? 0n,
    })
  }

  /** A bit mask of the voters for which `isSet` is true. Bit N is the Nth voter in order of ids. */
  #maskOf(isSet: (voter: MemberId) => boolean): bigint {
    const { voters } = this.#options.current.confState
    let mask = 0n
    for (const voter of voters)
      if (isSet(voter)) mask |= 1n << BigInt(voters.filter((id) => id < voter).length)
    return BigInt.asUintN(64, mask)
  }

  #beginHold(from: MemberId, term: number): void {
    this.#hold = { from, term, untilMs: this.#options.clock.monotonicMs() + HOLD_MS }
  }

  #timeoutUnitsOf(member: MemberId): number {
    return this.#reports.get(member)?.timeoutUnits ?? this.#timeoutUnits
  }

  get #hasPreferences(): boolean {
    const { current, settings } = this.#options
    return current.confState.voters.some(
      (id) =>
        this.priorityOf(id) !== settings.leaderPriority ||
        this.#timeoutUnitsOf(id) !== this.#timeoutUnits,
    )
  }
}
