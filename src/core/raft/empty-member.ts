/**
 * The rules for a member that ran before and has lost its data. Like a rolled-back member
 * (rollback.ts), it has forgotten its acknowledgements, but no leader has told it which ones. It
 * has also forgotten its term and its vote.
 */
import { idToHex, type MemberId, NO_MEMBER, type Term, term } from '../../base/ids.js'
import type { RaftMessage } from './message.js'
import type { Raft } from './raft.js'
import type { DataLoss } from './rollback.js'

/** The term of the entries of a bootstrap or a restore, which each member writes by itself. */
export const BOOTSTRAP_TERM = term(1)

/** A failed transfer blocks writes for one election timeout, so retry only after this many. */
const TRANSFER_RETRY_TIMEOUTS = 10

/**
 * Filters the messages from other members until a leader has brought this one up to date.
 *
 * - It grants no vote, because the candidate may lack entries that this member acknowledged.
 * - It follows no leader until a majority of the other voters have reported their terms. That
 *   majority overlaps every quorum in which this member took part, so a leader that was deposed
 *   with its vote cannot commit with its acknowledgement.
 * - A leader never resends entries that were acknowledged in its term, here and in etcd. Such a
 *   leader is asked to transfer leadership, which resets its record of this member's log.
 *
 * One of two voters is exempt from the first two rules: the other voter is part of every quorum.
 */
export class EmptyMember {
  readonly #raft: Raft
  readonly #otherVoters: readonly MemberId[]
  /** The voters that have reported their terms; undefined once they are a majority. */
  #reporters: Set<MemberId> | undefined
  /** A leader that remembers acknowledgements which this member has lost. */
  #staleLeader: Readonly<{ id: MemberId; term: Term }> | undefined
  /** The voter that becomes the target of a transfer if it responds. */
  #successor: MemberId = NO_MEMBER
  #ticksUntilQuery = 0

  constructor(raft: Raft, { otherVoters }: DataLoss) {
    this.#raft = raft
    this.#otherVoters = otherVoters
    // A process that has accepted entries from a leader had collected the terms before.
    const knowsTerm = raft.term > BOOTSTRAP_TERM && raft.log.lastTerm() > BOOTSTRAP_TERM
    this.#reporters = knowsTerm || otherVoters.length <= 1 ? undefined : new Set()
  }

  /** Asks other voters for their terms, if necessary. Returns whether it sent a message. */
  tick(): boolean {
    const raft = this.#raft
    if (--this.#ticksUntilQuery > 0) return false
    const asked = this.#votersToAsk()
    if (asked.length === 0) return false
    this.#ticksUntilQuery = Math.ceil(raft.config.electionTicks / 2)
    // Every member rejects this pre-vote with its own term, and changes nothing.
    for (const to of asked) raft.send({ type: 'MsgPreVote', to, term: BOOTSTRAP_TERM })
    return true
  }

  /** Whether Raft may handle a message from another member. */
  admits(message: RaftMessage): boolean {
    const { type, from } = message
    const raft = this.#raft
    if (type === 'MsgPreVoteResp') {
      if (message.reject) this.#onTermReported(message)
      return false
    }
    if (type === 'MsgVote' || type === 'MsgPreVote') {
      if (this.#otherVoters.length === 1 && this.#otherVoters[0] === from) return true
      raft.logger.info(
        () => `${raft.name} has lost its data, so it ignores ${type} from ${idToHex(from)}`,
      )
      return false
    }
    if (this.#reporters !== undefined) return false
    if (type === 'MsgHeartbeat' && message.commit > raft.log.lastIndex()) this.#onStale(message)
    // The stale leader would respond to each rejection with the same append.
    return message.term !== this.#staleLeader?.term
  }

  #votersToAsk(): readonly MemberId[] {
    const reporters = this.#reporters
    if (reporters !== undefined) return this.#otherVoters.filter((id) => !reporters.has(id))
    const leader = this.#staleLeader
    if (leader?.term !== this.#raft.term) return []
    const voters = this.#otherVoters.filter((id) => id !== leader.id)
    const next = voters[voters.indexOf(this.#successor) + 1] ?? voters[0]
    this.#successor = next ?? NO_MEMBER
    return next === undefined ? [] : [next]
  }

  #onTermReported({ from, term: reported }: RaftMessage): void {
    const raft = this.#raft
    if (!this.#otherVoters.includes(from)) return
    if (reported > raft.term) raft.becomeFollower(reported, NO_MEMBER)
    const count = this.#reporters?.add(from).size ?? 0
    if (count > this.#otherVoters.length / 2) this.#reporters = undefined
    const leader = this.#staleLeader
    if (from !== this.#successor || leader?.term !== raft.term || reported !== raft.term) return
    // A delayed response to an earlier query must not repeat the request.
    if (this.#ticksUntilQuery > raft.config.electionTicks) return
    this.#ticksUntilQuery = TRANSFER_RETRY_TIMEOUTS * raft.config.electionTicks
    raft.logger.info(
      () =>
        `${raft.name} has lost entries that ${idToHex(leader.id)} does not send again, and asks ` +
        `it to transfer leadership to ${idToHex(from)}`,
    )
    raft.send({ type: 'MsgTransferLeader', from, to: leader.id })
  }

  #onStale({ from: id, term: ofLeader }: RaftMessage): void {
    const raft = this.#raft
    if (ofLeader < raft.term || ofLeader === this.#staleLeader?.term) return
    raft.becomeFollower(ofLeader, NO_MEMBER)
    this.#staleLeader = { id, term: ofLeader }
    this.#ticksUntilQuery = 0
  }
}
