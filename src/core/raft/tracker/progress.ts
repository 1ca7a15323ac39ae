import {
  addIndex,
  type LogIndex,
  type MemberId,
  nextIndex,
  previousIndex,
  ZERO_INDEX,
} from '../../../base/ids.js'
import { exhaustive, invariant } from '../../../base/invariant.js'
import { maxIndex, minIndex } from '../log-position.js'
import { Inflights } from './inflights.js'

/**
 * - probe: the end of the follower's log is unknown. One MsgApp per heartbeat interval searches for
 *   it.
 * - replicate: entries are streamed optimistically, and `next` runs ahead of `match`.
 * - snapshot: the entries it needs are gone. A snapshot is in flight and no MsgApp is sent.
 *
 * Transitions:
 * - probe -> replicate on an accepted append
 * - replicate -> probe on a rejection or a lost connection
 * - probe or replicate -> snapshot when the entries it needs are gone
 * - snapshot -> probe when the snapshot failed or arrived
 * - snapshot -> replicate when a MsgAppResp shows that the leader's log continues the follower's
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot'

/** What a leader knows of one member, itself included. Invariant: match < next (0 <= match). */
export class Progress {
  readonly id: MemberId
  /** Highest index known to be in the member's log. */
  match: LogIndex = ZERO_INDEX
  /** Index of the next entry to send. In state replicate, those in (match, next) are in flight. */
  next: LogIndex
  /** Highest commit index sent to the follower; see `canBumpCommit`. */
  sentCommit: LogIndex = ZERO_INDEX
  state: ProgressState = 'probe'
  /** In state snapshot: index of the snapshot in flight. */
  pendingSnapshot: LogIndex = ZERO_INDEX
  /** Heard from since the last quorum check. */
  recentActive = false
  /**
   * Quorum checks that the leader may still pass without this newly added member, as long as it has
   * accepted no entry; 0 = it must be active.
   */
  joiningChecks = 0
  /** A probe is in flight or the window is full: wait for an append or heartbeat response. */
  isAppendPaused = false
  isLearner: boolean
  inflights: Inflights

  constructor(
    options: Readonly<{
      id: MemberId
      next: LogIndex
      isLearner: boolean
      inflights: Inflights
    }>,
  ) {
    this.id = options.id
    this.next = options.next
    this.isLearner = options.isLearner
    this.inflights = options.inflights
    this.#check()
  }

  /** A copy that shares the in-flight window, for a configuration change to modify. */
  clone(): Progress {
    const copy = new Progress(this)
    copy.match = this.match
    copy.sentCommit = this.sentCommit
    copy.state = this.state
    copy.pendingSnapshot = this.pendingSnapshot
    copy.recentActive = this.recentActive
    copy.joiningChecks = this.joiningChecks
    copy.isAppendPaused = this.isAppendPaused
    return copy
  }

  /** Resets everything except `isLearner` at the start of a term. */
  restart(positions: Readonly<{ match: LogIndex; next: LogIndex }>): void {
    this.match = positions.match
    this.next = positions.next
    this.sentCommit = ZERO_INDEX
    this.recentActive = false
    this.joiningChecks = 0
    this.#enter('probe')
    this.inflights = new Inflights(this.inflights)
    this.#check()
  }

  becomeProbe(): void {
    // After a delivered snapshot the probe starts past it, although `match` does not reflect it
    // yet.
    const pending = this.state === 'snapshot' ? this.pendingSnapshot : ZERO_INDEX
    this.#enter('probe')
    this.next = maxIndex(nextIndex(this.match), nextIndex(pending))
    this.sentCommit = minIndex(this.sentCommit, previousIndex(this.next))
  }

  becomeReplicate(): void {
    invariant(this.state === 'probe', 'replication starts after a probe')
    this.#enter('replicate')
    this.next = nextIndex(this.match)
  }

  becomeSnapshot(index: LogIndex): void {
    this.#enter('snapshot')
    this.pendingSnapshot = index
    this.next = nextIndex(index)
    this.sentCommit = index
    this.#check()
  }

  /** For the methods that do not derive `next` from `match`. */
  #check(): void {
    invariant(this.match < this.next, 'the next entry to send follows the last matching entry')
  }

  #enter(state: ProgressState): void {
    this.isAppendPaused = false
    this.pendingSnapshot = ZERO_INDEX
    this.state = state
    this.inflights.reset()
  }

  /** After a quorum check, the member must show activity again before the next one. */
  onQuorumChecked(): void {
    this.recentActive = false
    this.joiningChecks = this.match > 0 ? 0 : Math.max(0, this.joiningChecks - 1)
  }

  /** A MsgApp with `count` entries of `bytes` payload has been sent. */
  onEntriesSent(sent: Readonly<{ count: number; bytes: number }>): void {
    switch (this.state) {
      case 'replicate':
        if (sent.count > 0) {
          this.next = addIndex(this.next, sent.count)
          this.inflights.add(previousIndex(this.next), sent.bytes)
        }
        // With a full window this message counts as a probe, so the next one waits.
        this.isAppendPaused = this.inflights.isFull()
        return
      case 'probe':
        if (sent.count > 0) this.isAppendPaused = true
        return
      case 'snapshot':
        invariant(false, 'no entries are sent while a snapshot is pending')
        return
      default:
        exhaustive(this.state)
    }
  }

  /**
   * Whether sending `commit` could advance the follower's commit index, which cannot pass the last
   * entry sent to it.
   */
  canBumpCommit(commit: LogIndex): boolean {
    return commit > this.sentCommit && this.sentCommit < previousIndex(this.next)
  }

  /** Records that the follower has everything up to `index`. Returns whether `match` advanced. */
  maybeUpdate(index: LogIndex): boolean {
    if (index <= this.match) return false
    this.match = index
    this.next = maxIndex(this.next, nextIndex(index))
    this.isAppendPaused = false
    return true
  }

  /**
   * Handles the rejection of an append after index `rejected`; `hint` is where the logs could
   * match. Moves `next` back and returns true, or returns false for a stale response.
   */
  maybeDecreaseTo(rejected: LogIndex, hint: LogIndex): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false
      this.next = nextIndex(this.match)
    } else {
      // In the other states only one message is in flight, so this must be its response.
      if (previousIndex(this.next) !== rejected) return false
      this.next = maxIndex(minIndex(rejected, nextIndex(hint)), nextIndex(this.match))
      this.isAppendPaused = false
    }
    this.sentCommit = minIndex(this.sentCommit, previousIndex(this.next))
    return true
  }

  /** Whether no MsgApp may be sent now. */
  isPaused(): boolean {
    return this.state === 'snapshot' || this.isAppendPaused
  }
}
