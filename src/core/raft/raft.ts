import {
  addIndex,
  idToHex,
  type LogIndex,
  type MemberId,
  NO_MEMBER,
  nextIndex,
  nextTerm,
  type Term,
  ZERO_INDEX,
  ZERO_TERM,
} from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import type { CompactedLog } from './compacted-log.js'
import type { CheckedConfig } from './config.js'
import { payloadsSize } from './entry-size.js'
import type { LogPosition } from './log-position.js'
import type { RaftLogger } from './logger.js'
import { createMessage, type MessageFields, type RaftMessage } from './message.js'
import { RaftLog } from './raft-log.js'
import { ReadOnlyQueue } from './read-only.js'
import type { RaftRole, ReadState, SoftState } from './ready.js'
import { isAfter, type Rollback } from './rollback.js'
import { ProgressTracker } from './tracker/progress-tracker.js'

/**
 * The Raft state of one member, and its role transitions. The behaviour of each role is in
 * leader.ts, candidate.ts and follower.ts. Only this directory changes the fields; RawNode is the
 * public interface.
 *
 * follower -> pre-candidate -> candidate -> leader. Each becomes a follower again on a message with
 * a higher term or from a leader. Without preVote a follower becomes a candidate directly.
 */
export class Raft {
  readonly id: MemberId
  readonly config: CheckedConfig
  readonly logger: RaftLogger
  readonly log: RaftLog
  readonly tracker: ProgressTracker
  /** This member's id as log lines show it. */
  readonly name: string

  term: Term = ZERO_TERM
  /** The member that this one voted for in this term; 0 = none. */
  vote: MemberId = NO_MEMBER
  role: RaftRole = 'follower'
  /** The leader of this term; 0 = not known. */
  lead: MemberId = NO_MEMBER
  /** The target of a leadership transfer; 0 = none. */
  leadTransferee: MemberId = NO_MEMBER
  /**
   * A leader accepts no configuration change while one up to this index may be unapplied (thesis
   * 4.1).
   */
  pendingConfIndex: LogIndex = ZERO_INDEX
  /** Estimated payload bytes that a leader has appended but not applied. Never too low for long. */
  uncommittedBytes = 0

  /** Messages that may be sent immediately. */
  messages: RaftMessage[] = []
  /** Vote and append responses, which may be sent only once the state they promise is durable. */
  messagesAfterAppend: RaftMessage[] = []
  readStates: ReadState[] = []
  readOnly = new ReadOnlyQueue()
  /** Reads that arrived before the leader committed anything in its term. */
  postponedReads: RaftMessage[] = []

  /**
   * Ticks since the last election timeout, as a leader or candidate; as a follower, since the
   * leader's last message.
   */
  electionElapsed = 0
  /** Ticks since a leader's last heartbeat. */
  heartbeatElapsed = 0
  randomizedElectionTimeoutTicks = 0
  /** From the loss of its data until a leader has brought this member up to date. */
  hasLostData = false
  /** Without it, a follower that needs compacted entries gets a snapshot. */
  compactedLog: CompactedLog | undefined
  #isRollbackRepaired = false

  constructor(config: CheckedConfig) {
    this.id = config.id
    this.name = idToHex(config.id)
    this.config = config
    this.logger = config.logger
    this.log = new RaftLog(config.storage, config.logger, config.maxCommittedSizePerReadyBytes)
    const { maxInflightMessages: countMax, maxInflightBytes: bytesMax, joiningChecksMax } = config
    this.tracker = new ProgressTracker({ countMax, bytesMax }, joiningChecksMax)
  }

  softState(): SoftState {
    return { lead: this.lead, role: this.role }
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed }
  }

  /** Loads the persisted hard state. Its commit index must lie within the log. */
  loadHardState(state: HardState): void {
    const last = this.log.lastIndex()
    invariant(
      state.commit >= this.log.committed && state.commit <= last,
      'the stored commit index lies within the Raft log',
      () => `${state.commit} is not in [${this.log.committed}, ${last}]`,
    )
    this.log.commitTo(state.commit)
    this.term = state.term
    this.vote = state.vote
  }

  /**
   * Queues a message. For votes the caller supplies the term. Other messages get this member's
   * term, except proposals and ReadIndex requests, which are forwarded as if local to the receiver.
   */
  send(fields: MessageFields): void {
    const { type } = fields
    const term = fields.term ?? ZERO_TERM
    const isVote =
      type === 'MsgVote' ||
      type === 'MsgVoteResp' ||
      type === 'MsgPreVote' ||
      type === 'MsgPreVoteResp'
    if (isVote) invariant(term !== 0, 'a vote message names its term')
    else invariant(term === 0, 'only a vote message names its term', () => `${type} (was ${term})`)
    const isTermless = isVote || type === 'MsgProp' || type === 'MsgReadIndex'
    const message = createMessage(fields, fields.from ?? this.id, isTermless ? term : this.term)
    if (type === 'MsgAppResp' || type === 'MsgVoteResp' || type === 'MsgPreVoteResp') {
      this.messagesAfterAppend.push(message)
      return
    }
    invariant(message.to !== this.id, 'a member sends no message to itself', () => type)
    this.messages.push(message)
  }

  becomeFollower(term: Term, lead: MemberId): void {
    this.#reset(term)
    this.lead = lead
    this.role = 'follower'
    this.logger.info(() => `${this.name} became follower at term ${this.term}`)
  }

  becomePreCandidate(): void {
    invariant(this.role !== 'leader', 'a leader never starts a pre-vote')
    // Neither the term nor the vote changes: a pre-vote promises nothing.
    this.tracker.resetVotes()
    this.lead = NO_MEMBER
    this.role = 'pre-candidate'
    this.logger.info(() => `${this.name} became pre-candidate at term ${this.term}`)
  }

  becomeCandidate(): void {
    invariant(this.role !== 'leader', 'a leader never campaigns')
    this.#reset(nextTerm(this.term))
    this.vote = this.id
    this.role = 'candidate'
    this.logger.info(() => `${this.name} became candidate at term ${this.term}`)
  }

  becomeLeader(): void {
    invariant(this.role !== 'follower', 'a follower campaigns before it leads')
    this.#reset(this.term)
    this.lead = this.id
    this.role = 'leader'
    const own = this.tracker.progress.get(this.id)
    invariant(own !== undefined, 'a leader is a member')
    own.becomeReplicate()
    own.recentActive = true
    // The uncommitted entries may include a configuration change. Waiting until all of them are
    // applied is as safe as scanning them.
    this.pendingConfIndex = this.log.lastIndex()
    const isAccepted = this.appendAsLeader([EMPTY_ENTRY])
    invariant(isAccepted, 'the first entry of a term is always accepted')
    this.logger.info(() => `${this.name} became leader at term ${this.term}`)
  }

  /**
   * Assigns term and index to entries and appends them. Does nothing and returns false if that
   * would exceed the limit on uncommitted payload. A proposal may exceed it if nothing else is
   * uncommitted.
   */
  appendAsLeader(proposed: readonly Entry[]): boolean {
    const bytes = payloadsSize(proposed)
    const isOver = this.uncommittedBytes + bytes > this.config.maxUncommittedEntriesBytes
    // Empty entries always pass, so that a new leader's entry or leaving a joint configuration
    // cannot starve.
    if (this.uncommittedBytes > 0 && bytes > 0 && isOver) {
      this.logger.warning(
        () =>
          `${this.name} appending new entries to log would exceed uncommitted entry size limit; ` +
          'dropping proposal',
      )
      return false
    }
    this.uncommittedBytes += bytes
    const { term } = this
    const first = nextIndex(this.log.lastIndex())
    const entries: Entry[] = new Array(proposed.length)
    for (let i = 0; i < proposed.length; i++) {
      const { type, data } = proposed[i] as Entry
      entries[i] = { type, term, index: addIndex(first, i), data }
    }
    const last = this.log.append(entries)
    // The leader acknowledges its own entries once they are durable, possibly after a quorum has.
    this.send({ type: 'MsgAppResp', to: this.id, index: last })
    return true
  }

  /** Entries of `bytes` payload were applied. */
  reduceUncommitted(bytes: number): void {
    // Entries of earlier leaders were never counted, so `bytes` can exceed the current value.
    this.uncommittedBytes = Math.max(0, this.uncommittedBytes - bytes)
  }

  lastPosition(): LogPosition {
    return { term: this.log.lastTerm(), index: this.log.lastIndex() }
  }

  /**
   * The configured rollback; undefined once the log has an entry of a later term. Reaching the
   * entry that the leader reported is not enough, because the member may have acknowledged later
   * entries too.
   */
  pendingRollback(): Rollback | undefined {
    const { rollback } = this.config
    if (rollback === undefined || this.#isRollbackRepaired) return undefined
    return this.log.lastTerm() <= rollback.term ? rollback : undefined
  }

  /** A rollback also ends if the leader that reported it has refilled the log in the same term. */
  onLeaderHeartbeat(): void {
    const { rollback } = this.config
    if (rollback?.term === this.term && !isAfter(rollback, this.lastPosition()))
      this.#isRollbackRepaired = true
  }

  /** Whether this member may lead: a voter of a configuration that it knows. */
  isPromotable(): boolean {
    if (!this.config.campaigns || this.hasLostData) return false
    if (this.pendingRollback() !== undefined) return false
    const own = this.tracker.progress.get(this.id)
    return own !== undefined && !own.isLearner && !this.log.hasNextOrInProgressSnapshot()
  }

  /** Whether a leader knows for sure what is committed (Raft §8). */
  hasCommittedInTerm(): boolean {
    return this.log.termOrZero(this.log.committed) === this.term
  }

  abortLeaderTransfer(): void {
    this.leadTransferee = NO_MEMBER
  }

  #reset(term: Term): void {
    if (this.term !== term) {
      invariant(term > this.term, 'the term never decreases', () => `${this.term} -> ${term}`)
      this.term = term
      this.vote = NO_MEMBER
    }
    this.lead = NO_MEMBER
    this.electionElapsed = 0
    this.heartbeatElapsed = 0
    const { electionTicks, randomBelow } = this.config
    this.randomizedElectionTimeoutTicks = electionTicks + randomBelow(electionTicks)
    this.abortLeaderTransfer()
    this.tracker.resetVotes()
    const last = this.log.lastIndex()
    for (const progress of this.tracker.members) {
      progress.restart({
        match: progress.id === this.id ? last : ZERO_INDEX,
        next: nextIndex(last),
      })
    }
    this.pendingConfIndex = ZERO_INDEX
    this.uncommittedBytes = 0
    this.readOnly = new ReadOnlyQueue()
  }
}

const EMPTY_ENTRY: Entry = {
  type: 'EntryNormal',
  term: ZERO_TERM,
  index: ZERO_INDEX,
  data: new Uint8Array(0),
}
