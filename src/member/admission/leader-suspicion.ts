import { NO_MEMBER } from '../../base/ids.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'

/**
 * After a pause, the connection to the leader must be up for this fraction of an election timeout.
 * Peers kept dialling during the pause, and the connections that they abandoned are accepted first.
 */
const STEADY_SHARE = 0.5
/** This many election timeouts after a pause, the leader is trusted in any case. */
const UNSTEADY_TIMEOUTS = 3
/** A leader that seems unreachable is suspected for at most this many election timeouts. */
const UNREACHABLE_TIMEOUTS = 2

export interface LeaderSuspicionOptions extends Pick<MemberOptions, 'id' | 'network' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'leaderId'>
}

/**
 * Detects that the leader known to Raft may be gone. A proposal sent to it would be lost and its
 * client would wait for the request timeout, whereas a queued one reaches the next leader. The
 * leader is suspected:
 *
 * - while the connection to it is down, which Raft notices only after an election timeout;
 * - after this process was paused for an election timeout (SIGSTOP, a suspended machine). The
 *   others may have elected a new leader, and their connections to this member are dead. This
 *   member may even believe that it is still the leader.
 */
export class LeaderSuspicion {
  readonly #options: LeaderSuspicionOptions
  #nowMs = Number.NEGATIVE_INFINITY
  /** If the next clock reading is at or after this time, the process was paused; monotonic ms. */
  #pauseAtMs = Number.POSITIVE_INFINITY
  /** When the last pause ended, monotonic ms. */
  #resumedMs = Number.NEGATIVE_INFINITY
  /** Since when the leader has been unreachable, monotonic ms. */
  #unreachableSinceMs: number | undefined

  constructor(options: LeaderSuspicionOptions) {
    this.#options = options
  }

  /** Records the current time. The first call after a pause detects the pause. */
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

  get isSuspected(): boolean {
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
