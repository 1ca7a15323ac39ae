import { NO_MEMBER } from '../base/ids.js'
import type { Leadership } from './leadership.js'
import type { MemberOptions } from './member-options.js'
import type { PeerInbox } from './peer-inbox.js'
import type { Proposals } from './proposals.js'
import type { Reads } from './reads.js'
import type { RunState } from './run-state.js'

/** Between two looks whether all is answered, ms. */
const LOOK_MS = 5

export interface LastRequestsOptions
  extends Pick<MemberOptions, 'clock' | 'scheduler' | 'settings'> {
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped' | 'setDraining'>
  readonly leadership: Pick<Leadership, 'isLeader' | 'leaderId'>
  readonly proposals: Pick<Proposals, 'count'>
  readonly reads: Pick<Reads, 'waitingCount'>
  readonly inbox: Pick<PeerInbox, 'waitingCount'>
}

/**
 * What a member still does when it is about to end. Without it writes are lost, or their clients
 * do not learn that they were made:
 *
 * - A member that led goes on for one heartbeat interval, the longest way between two members.
 *   What others sent it before they knew the next leader arrives, and is passed on.
 * - Then it takes nothing new, and waits for the outcome of what its own clients asked for: an
 *   election timeout at most, and not without a leader. Only a member that led waits for the next
 *   one, also with what others sent it.
 */
export class LastRequests {
  readonly #options: LastRequestsOptions

  constructor(options: LastRequestsOptions) {
    this.#options = options
  }

  /** `hasLed`: it was the leader when it began to stop. `done` comes in any case. */
  finish(hasLed: boolean, done: () => void): void {
    const { clock, inbox, leadership, proposals, reads, runState, scheduler, settings } =
      this.#options
    const startedMs = clock.monotonicMs()
    const isPassingOn = hasLed && !leadership.isLeader
    const openUntilMs = startedMs + (isPassingOn ? settings.tickMs : 0)
    const untilMs = openUntilMs + settings.electionTimeoutMs
    const look = (): void => {
      const nowMs = clock.monotonicMs()
      runState.setDraining(nowMs >= openUntilMs)
      const isWaiting = [proposals.count, reads.waitingCount, inbox.waitingCount].some(Boolean)
      const isInVain = leadership.leaderId === NO_MEMBER && !hasLed
      const canEnd = isInVain || !isWaiting || nowMs >= untilMs
      if (runState.isStopped || (runState.isDraining && canEnd)) done()
      else scheduler.later(LOOK_MS, look)
    }
    look()
  }
}
