import { NO_MEMBER } from '../base/ids.js'
import type { LinearizableReads } from './linearizable-reads.js'
import type { MemberOptions } from './member-options.js'
import type { Leadership } from './raft/leadership.js'
import type { PeerInbox } from './raft/peer-inbox.js'
import type { PendingProposals } from './raft/pending-proposals.js'
import type { RunState } from './run-state.js'

/** Interval between checks for pending requests, ms. */
const POLL_MS = 5

export interface ShutdownDrainOptions
  extends Pick<MemberOptions, 'clock' | 'scheduler' | 'settings'> {
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped' | 'setDraining'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId'>
  readonly proposals: Pick<PendingProposals, 'count'>
  readonly reads: Pick<LinearizableReads, 'waitingCount'>
  readonly inbox: Pick<PeerInbox, 'waitingCount'>
}

/**
 * Drains the proposals and reads that remain after the server has drained its clients' calls: those
 * of other members, of lock waiters, and of calls that came late. Otherwise writes would be lost,
 * or applied without their clients being told.
 *
 * - A former leader keeps serving for one heartbeat interval, the longest expected delay between
 *   two members. That lets it receive and forward proposals that others sent before they learned of
 *   the new leader.
 * - The member then rejects new proposals, and waits for the pending requests, for
 *   at most one election timeout. It does not wait while there is no leader, unless it was the
 *   leader: then it waits for its successor, also for the proposals that others forwarded to it.
 */
export class ShutdownDrain {
  readonly #options: ShutdownDrainOptions

  constructor(options: ShutdownDrainOptions) {
    this.#options = options
  }

  /** `hasLed`: the member was the leader when the shutdown began. `done` is always called. */
  finish(hasLed: boolean, done: () => void): void {
    const { clock, inbox, leadership, proposals, reads, runState, scheduler, settings } =
      this.#options
    const startedMs = clock.monotonicMs()
    const isForwarding = hasLed && !leadership.isLeader
    const openUntilMs = startedMs + (isForwarding ? settings.tickMs : 0)
    const untilMs = openUntilMs + settings.electionTimeoutMs
    const poll = (): void => {
      const nowMs = clock.monotonicMs()
      runState.setDraining(nowMs >= openUntilMs)
      const isWaiting = [proposals.count, reads.waitingCount, inbox.waitingCount].some(Boolean)
      const isFutile = leadership.leaderId === NO_MEMBER && !hasLed
      const canEnd = isFutile || !isWaiting || nowMs >= untilMs
      if (runState.isStopped || (runState.isDraining && canEnd)) done()
      else scheduler.later(POLL_MS, poll)
    }
    poll()
  }
}
