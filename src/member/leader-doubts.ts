import { NO_MEMBER } from '../base/ids.js'
import type { CurrentState } from './current-state.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'

/**
 * After a pause the connection to the leader must have stood for this part of an election timeout.
 * The others have dialled all the time: connections that they gave up are accepted first.
 */
const STEADY_SHARE = 0.5
/** So many election timeouts after a pause a leader is believed in any case. */
const UNSTEADY_TIMEOUTS = 3
/** A leader that is heard but seems unreachable is in doubt for so many election timeouts. */
const UNREACHABLE_TIMEOUTS = 2

export interface LeaderDoubtsOptions extends Pick<MemberOptions, 'id' | 'network' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'leaderId'>
}

/**
 * Whether the leader that raft knows may be gone. A proposal that is sent to it then is lost, and
 * its client waits until the request times out; one that is kept back reaches the next leader.
 * There is a doubt:
 *
 * - while the connection to the leader is lost: raft itself notices after an election timeout;
 * - after this process stood still for an election timeout (SIGSTOP, a suspended machine): the
 *   others may have elected another leader, and their connections to this member are dead. This
 *   member may even believe that it leads.
 */
export class LeaderDoubts {
  readonly #options: LeaderDoubtsOptions
  #nowMs = Number.NEGATIVE_INFINITY
  /** A process that looks at the clock only now has stood still, monotonic ms. */
  #pauseAtMs = Number.POSITIVE_INFINITY
  /** When the last pause was over, monotonic ms. */
  #resumedMs = Number.NEGATIVE_INFINITY
  /** Since when the leader has been unreachable, monotonic ms. */
  #unreachableSinceMs: number | undefined

  constructor(options: LeaderDoubtsOptions) {
    this.#options = options
  }

  /** The present time. The first call after a pause detects the pause. */
  onTime(nowMs: number): void {
    this.#nowMs = nowMs
    if (nowMs >= this.#pauseAtMs) this.tick(nowMs)
  }

  /** Called each heartbeat interval. */
  tick(nowMs: number): void {
    this.#nowMs = nowMs
    if (nowMs >= this.#pauseAtMs) this.#resumedMs = nowMs
    this.#pauseAtMs = nowMs + this.#options.settings.electionTimeoutMs
  }

  get isAny(): boolean {
    return this.#isPauseRecent() || this.#isLeaderUnreachable()
  }

  #isPauseRecent(): boolean {
    const { current, id, leadership, network, settings } = this.#options
    const { electionTimeoutMs } = settings
    if (this.#nowMs >= this.#resumedMs + UNSTEADY_TIMEOUTS * electionTimeoutMs) return false
    const { leaderId } = leadership
    const sinceMs = leaderId === id ? this.#resumedMs : network.activeSinceMs(leaderId)
    const steadyMs = Math.max(sinceMs ?? this.#nowMs, this.#resumedMs)
    if (this.#nowMs >= steadyMs + electionTimeoutMs * STEADY_SHARE) return false
    return current.state.membership.votingMembers().length > 1
  }

  #isLeaderUnreachable(): boolean {
    const { id, leadership, network, settings } = this.#options
    const { leaderId } = leadership
    const isReachable =
      leaderId === NO_MEMBER || leaderId === id || network.activeSinceMs(leaderId) !== undefined
    if (isReachable) {
      this.#unreachableSinceMs = undefined
      return false
    }
    this.#unreachableSinceMs ??= this.#nowMs
    const untilMs = this.#unreachableSinceMs + UNREACHABLE_TIMEOUTS * settings.electionTimeoutMs
    return this.#nowMs < untilMs
  }
}
