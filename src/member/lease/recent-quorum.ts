import type { ErrorCode } from '../../base/errors.js'
import type { CurrentState } from '../current-state.js'
import type { LinearizableReads } from '../linearizable-reads.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'
import type { RaftLoop } from '../raft/raft-loop.js'

/** Gets undefined on success, NOT_LEADER if this member was deposed, or the error of the check. */
type Confirmed = (failure: ErrorCode | undefined) => void

interface Waiter {
  readonly sinceMs: number
  readonly done: Confirmed
}

export interface RecentQuorumOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'node' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
  readonly reads: Pick<LinearizableReads, 'confirmQuorum'>
}

/**
 * Decides when the leader may report a lease as renewed. A partitioned leader can have a successor
 * without knowing it, and that successor extends every lease by only one election timeout. A
 * renewal is therefore safe only within one election timeout of a successful quorum check.
 */
export class RecentQuorum {
  readonly #options: RecentQuorumOptions
  /** When the last successful check was started, monotonic ms. Any successor was elected later. */
  #confirmedMs = Number.NEGATIVE_INFINITY
  #isChecking = false
  /** Oldest first. Bounded by the limits on requests; a check ends at the request timeout. */
  #waiters: Waiter[] = []

  constructor(options: RecentQuorumOptions) {
    this.#options = options
  }

  /** Calls `done` at once if the last check is recent, and otherwise after the next one. */
  ensure(done: Confirmed): void {
    const { clock, settings } = this.#options
    const nowMs = clock.monotonicMs()
    // Check early, so that a steady stream of renewals never waits.
    const isDue = nowMs - this.#confirmedMs >= settings.electionTimeoutMs / 2
    if (isDue && this.isInEveryQuorum) this.#confirmedMs = nowMs
    if (this.#covers(nowMs)) done(undefined)
    else this.#waiters.push({ sinceMs: nowMs, done })
    if (isDue && this.#confirmedMs < nowMs) this.#check()
  }

  #covers(atMs: number): boolean {
    return atMs - this.#confirmedMs < this.#options.settings.electionTimeoutMs
  }

  /**
   * With one or two voters, no successor is elected without this member's vote. Leases then survive
   * the wait for a second member that was added but has not started yet.
   */
  get isInEveryQuorum(): boolean {
    const { current, id, loop, node } = this.#options
    // An entry that is not applied yet may add a voter.
    if (loop.appliedIndex < node.committed) return false
    const voters = current.state.membership.votingMemberIds()
    return voters.length <= 2 && voters.includes(id)
  }

  #check(): void {
    if (this.#isChecking) return
    this.#isChecking = true
    const { clock, leadership, reads } = this.#options
    const startedMs = clock.monotonicMs()
    reads.confirmQuorum((readFailure) => {
      this.#isChecking = false
      const failure = leadership.isLeader ? readFailure : 'NOT_LEADER'
      if (failure === undefined) this.#confirmedMs = Math.max(this.#confirmedMs, startedMs)
      const waiters = this.#waiters
      this.#waiters = []
      for (const waiter of waiters) {
        if (failure !== undefined || this.#covers(waiter.sinceMs)) waiter.done(failure)
        else this.#waiters.push(waiter)
      }
      if (this.#waiters.length > 0) this.#check()
    })
  }
}
