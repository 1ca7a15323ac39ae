import { idToHex, type MemberId, ZERO_INDEX } from '../../base/ids.js'
import { BOOTSTRAP_TERM } from '../../core/raft/empty-member.js'
import type { Message } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { DataLossFinding } from '../ports.js'

/** Interval between the warnings of a member that waits for a leader, ms. */
const WARNING_INTERVAL_MS = 30_000
/** Messages of further peers are dropped while this many checks are in flight. */
const CHECKS_MAX = 16

const WAITING_ADVICE =
  'start the other members. If its volume is only unmounted, stop this member and mount it. If ' +
  'too few members have their data for a quorum, stop all members and run "etcdutl rescue" on ' +
  'the data directories that are left. For a learner of a single voter, restart that voter'

export interface DataLossGuardOptions
  extends Pick<
    MemberOptions,
    'findDataLoss' | 'id' | 'log' | 'node' | 'scheduler' | 'snapshotIndex'
  > {
  readonly current: Pick<CurrentState, 'state'>
  /** Delivers a message that was held back. */
  readonly deliver: (message: Message) => void
}

/** Whether the message may come from a cluster that has committed entries. */
function mayFollowWrites({ type, logTerm }: Message): boolean {
  if (type === 'MsgHeartbeat' || type === 'MsgSnap') return true
  const hasPosition = type === 'MsgApp' || type === 'MsgVote' || type === 'MsgPreVote'
  return hasPosition && logTerm > BOOTSTRAP_TERM
}

/**
 * A member that bootstraps while its peers are down cannot tell a late first start from the loss of
 * its data. Until its Raft log has an entry from a leader, it therefore asks each leader and
 * candidate whether it ran before, and holds back their messages meanwhile. The first election of a
 * cluster needs no check.
 */
export class DataLossGuard {
  readonly #options: DataLossGuardOptions
  /** The latest message of each peer whose check is in flight. */
  readonly #held = new Map<MemberId, Message>()
  readonly #checked = new Set<MemberId>()
  readonly #unreachable = new Set<MemberId>()
  #isUndecided: boolean

  constructor(options: DataLossGuardOptions) {
    this.#options = options
    const { node, snapshotIndex } = options
    const hasBootstrapped = snapshotIndex === ZERO_INDEX && node.lastTerm === BOOTSTRAP_TERM
    this.#isUndecided = hasBootstrapped && !node.hasLostData
    this.#warnWhileWaiting()
  }

  /** Whether the message was held back or dropped. */
  holds(message: Message): boolean {
    if (!this.#isUndecided) return false
    const { findDataLoss, node } = this.#options
    const { from } = message
    this.#isUndecided = node.lastTerm <= BOOTSTRAP_TERM
    if (!this.#isUndecided || findDataLoss === undefined) return false
    if (this.#checked.has(from) || !mayFollowWrites(message)) return false
    const isAsked = this.#held.has(from)
    if (!isAsked && this.#held.size >= CHECKS_MAX) return true
    this.#held.set(from, message)
    if (!isAsked) findDataLoss(this.#urlsStartingWith(from), (found) => this.#onFound(from, found))
    return true
  }

  #urlsStartingWith(peer: MemberId): readonly string[] {
    const { current, id: self } = this.#options
    const { membership } = current.state
    const others = membership.members().filter(({ id }) => id !== self && id !== peer)
    return [membership.member(peer), ...others].flatMap((member) => member?.peerUrls ?? [])
  }

  #onFound(peer: MemberId, found: DataLossFinding): void {
    const { deliver, log, node } = this.#options
    const message = this.#held.get(peer)
    this.#held.delete(peer)
    if (found.kind === 'unknown') {
      if (this.#unreachable.has(peer) || this.#unreachable.size >= CHECKS_MAX) return
      this.#unreachable.add(peer)
      log.warn('ignoring a member until its peer URL tells whether this member ran before', {
        'remote-peer-id': idToHex(peer),
        error: found.reason,
        advice: 'make the peer URLs in --initial-cluster reachable from this member',
      })
      return
    }
    if (found.kind === 'none') this.#checked.add(peer)
    else if (!node.hasLostData) {
      this.#isUndecided = false
      node.reportDataLoss(found.loss)
      this.#warnWhileWaiting()
    }
    if (message !== undefined) deliver(message)
  }

  readonly #warnWhileWaiting = (): void => {
    const { id, log, node, scheduler } = this.#options
    if (!node.hasLostData) return
    log.warn('this member has lost its data, and does not vote until a leader has updated it', {
      'local-member-id': idToHex(id),
      advice: WAITING_ADVICE,
    })
    scheduler.later(WARNING_INTERVAL_MS, this.#warnWhileWaiting)
  }
}
