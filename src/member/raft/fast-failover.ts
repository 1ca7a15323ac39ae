import { mark } from '../../base/fault-injection/buggify.js'
import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { RunState } from '../run-state.js'
import type { LeaderPriorities } from './leader-priorities.js'
import type { RaftLoop } from './raft-loop.js'

/** The least interval between the campaigns of two voters, in heartbeat intervals. */
const STAGGER_TICKS = 0.5
/**
 * The interval on a slow network. A distant voter notices the failure up to 1.5 round trips after
 * a near one, and a pre-vote and the vote request take another 1.5.
 */
const STAGGER_ROUND_TRIPS = 3
/** The longest interval, in election timeouts. */
const STAGGER_TIMEOUTS_MAX = 0.5

export interface FastFailoverOptions
  extends Pick<MemberOptions, 'id' | 'log' | 'network' | 'node' | 'scheduler' | 'settings'> {
  readonly current: Pick<CurrentState, 'confState'>
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped'>
  readonly loop: Pick<RaftLoop, 'poke'>
  readonly priorities: Pick<LeaderPriorities, 'rank'>
}

/**
 * Elects a new leader without waiting for the election timeout when the leader's process has
 * exited. A firewall can make a live leader look the same, so safety does not depend on the exit:
 *
 * - The campaign starts with a pre-vote, which members that still follow the leader ignore. It
 *   changes the term only if a quorum has lost the leader.
 * - `RecentQuorum` makes a deposed leader's lease renewals safe however early its successor is
 *   elected. etcd has no such rule, so a cluster with an etcd voter waits for the timeout.
 */
export class FastFailover {
  readonly #options: FastFailoverOptions
  #cancelCampaign: (() => void) | undefined

  constructor(options: FastFailoverOptions) {
    this.#options = options
  }

  /** The peer's streams were closed, and its port refuses connections. */
  onRefused(peer: MemberId): void {
    const { current, id, log, loop, network, node, priorities, runState, settings } = this.#options
    if (runState.isStopped || !node.usesPreVote || this.#leaderId !== peer) return
    const { voters } = current.confState
    if ([peer, ...voters].some((voter) => network.isOfEtcd(voter))) return
    mark('member/fast-failover')
    log.info('the leader refuses connections; not waiting for the election timeout', {
      'leader-id': idToHex(peer),
    })
    node.forgetLeader()
    loop.poke()
    const candidates = voters.filter((voter) => voter !== peer)
    if (!candidates.includes(id)) return
    const rank = priorities.rank ?? candidates.filter((voter) => voter < id).length
    const roundTripMs = Math.max(0, ...voters.map((voter) => network.roundTripMs(voter) ?? 0))
    const staggerMsMin = STAGGER_TICKS * settings.tickMs
    const staggerMs = Math.min(
      Math.max(staggerMsMin, STAGGER_ROUND_TRIPS * roundTripMs),
      STAGGER_TIMEOUTS_MAX * settings.electionTimeoutMs,
    )
    // Delay the first voter's campaign too, because it would fail if the other voters had not
    // noticed the leader's failure yet.
    const firstMs = priorities.rank !== undefined || staggerMs > staggerMsMin ? staggerMs / 2 : 0
    const roundMs = candidates.length * staggerMs
    const rounds = Math.ceil(settings.electionTimeoutMs / roundMs)
    this.#campaignAfter(firstMs + rank * staggerMs, roundMs, rounds)
  }

  /** From Raft itself, because `Leadership` lags until the next run of the Raft loop. */
  get #leaderId(): MemberId {
    return this.#options.node.basicStatus().softState.lead
  }

  /**
   * The voters campaign round-robin until one passes the pre-vote. An attempt fails if the voter's
   * Raft log is too short, or if the others have not noticed the failure yet.
   */
  #campaignAfter(delayMs: number, roundMs: number, rounds: number): void {
    const { loop, node, runState, scheduler } = this.#options
    const { term } = node
    this.#cancelCampaign?.()
    this.#cancelCampaign = scheduler.later(delayMs, () => {
      if (runState.isStopped || runState.isDraining) return
      if (node.term !== term || this.#leaderId !== NO_MEMBER) return
      node.campaign()
      loop.poke()
      if (rounds > 1) this.#campaignAfter(roundMs, roundMs, rounds - 1)
    })
  }
}
