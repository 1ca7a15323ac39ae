/**
 * The public interface of Raft: feed in events (tick, step, propose, ...) and take out a Ready.
 * Everything is synchronous, with no I/O, clock or randomness of its own.
 */
import type { LogIndex, MemberId, Term } from '../../base/ids.js'
import { NO_MEMBER, ZERO_TERM } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { ConfChange, ConfChangeV2, ConfState, Entry, HardState } from '../../wire/raftpb.js'
import type { CompactedLog } from './compacted-log.js'
import { asConfChangeV2, encodeConfChange } from './confchange/conf-change.js'
import { checkConfig, type RaftConfig } from './config.js'
import { applyConfChange } from './configuration.js'
import { createRaft } from './create-raft.js'
import { EmptyMember } from './empty-member.js'
import { entriesSize } from './entry-size.js'
import {
  createMessage,
  isEmptySnapshot,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  LOCAL_MESSAGES,
  NO_ENTRIES,
  type RaftMessage,
  RESPONSE_MESSAGES,
} from './message.js'
import type { Raft } from './raft.js'
import {
  LOCAL_MESSAGE,
  PEER_NOT_FOUND,
  type ProposeResult,
  type StepResult,
} from './raft-outcome.js'
import { type BasicStatus, basicStatusOf, type Status, statusOf } from './raft-status.js'
import type { ReadState, Ready, SoftState } from './ready.js'
import { maybeSendAppend } from './replication.js'
import { type AreDifferent, type DataLoss, findDivergence } from './rollback.js'
import { step } from './step.js'
import { tick } from './tick.js'

export type { RaftConfig, ReadOnlyOption } from './config.js'
export type { RaftLogger } from './logger.js'
export type { RaftMessage } from './message.js'
export type { Dropped, DropReason, ProposeResult, Refused, StepResult } from './raft-outcome.js'
export type { BasicStatus, ProgressStatus, Status } from './raft-status.js'
export type { RaftRole, ReadState, Ready, SoftState } from './ready.js'
export type { RaftStorage } from './storage.js'

const NO_READ_STATES: readonly ReadState[] = Object.freeze([])

/** One member of a Raft group. An invalid configuration is a programming error and throws. */
export class RawNode {
  readonly #raft: Raft
  readonly #isAsync: boolean
  #previousSoftState: SoftState
  #previousHardState: HardState
  /** Synchronous mode: self-addressed messages, stepped once the Ready is persisted and applied. */
  #stepsOnAdvance: RaftMessage[] = []
  #emptyMember: EmptyMember | undefined

  constructor(config: RaftConfig) {
    const checked = checkConfig(config)
    this.#raft = createRaft(checked)
    this.#isAsync = checked.asyncStorageWrites
    this.#previousSoftState = this.#raft.softState()
    this.#previousHardState = this.#raft.hardState()
    if (checked.dataLoss !== undefined) this.reportDataLoss(checked.dataLoss)
  }

  /**
   * Advances the logical clock by one tick, which may start an election, send heartbeats or check
   * the quorum. Returns false if it did none of these.
   */
  tick(): boolean {
    return tick(this.#raft) || this.#emptyMember?.tick() === true
  }

  /** Starts an election now, unless this member leads already or may not campaign. */
  campaign(): void {
    this.#stepLocal(createMessage({ type: 'MsgHup' }))
  }

  /** Proposes one entry per item, in order, all or none. The bytes must not change afterwards. */
  propose(datas: readonly Uint8Array[]): ProposeResult {
    invariant(datas.length > 0, 'a proposal has at least one entry')
    const entries: Entry[] = new Array(datas.length)
    for (let i = 0; i < datas.length; i++) {
      const data = datas[i]
      invariant(data !== undefined, 'a proposed entry has data')
      entries[i] = { type: 'EntryNormal', term: ZERO_TERM, index: 0 as LogIndex, data }
    }
    return this.#proposeEntries(entries)
  }

  /**
   * Proposes a configuration change. The leader replaces a change that is invalid now with an empty
   * entry, so 'ok' does not mean that it will apply. Call `applyConfChange` when it commits.
   */
  proposeConfChange(change: ConfChange | ConfChangeV2): ProposeResult {
    return this.#proposeEntries([encodeConfChange(change)])
  }

  /**
   * Applies a committed change and returns the new configuration. Must be called for every
   * committed change. To reject one, pass a change whose nodeId is 0 (or a V2 with such changes).
   */
  applyConfChange(change: ConfChange | ConfChangeV2): ConfState {
    return applyConfChange(this.#raft, asConfChangeV2(change))
  }

  /** Handles a message from the network or from a local storage thread. */
  step(message: RaftMessage): StepResult {
    const { from, type } = message
    if (from !== LOCAL_APPEND_THREAD && from !== LOCAL_APPLY_THREAD) {
      if (LOCAL_MESSAGES.has(type)) return LOCAL_MESSAGE
      if (from !== this.#raft.id && this.#emptyMember?.admits(message) === false) return 'ok'
      if (RESPONSE_MESSAGES.has(type) && !this.#raft.tracker.progress.has(from)) {
        return PEER_NOT_FOUND
      }
    }
    return step(this.#raft, message)
  }

  /**
   * Removes and returns the messages that need not wait for storage, such as heartbeats and their
   * responses. They can be sent without a Ready if there is no other work.
   */
  takeMessages(): readonly RaftMessage[] {
    const { messages } = this.#raft
    if (messages.length > 0) this.#raft.messages = []
    return messages
  }

  /**
   * Whether `ready` would return any work, optionally ignoring messages that `takeMessages`
   * returns.
   */
  hasReady(what: 'anything' | 'more than messages' = 'anything'): boolean {
    const raft = this.#raft
    const { log } = raft
    const { last, offsetInProgress, snapshot } = log.unstable
    const { lead, role } = this.#previousSoftState
    const { commit, term, vote } = this.#previousHardState
    return (
      (what === 'anything' && raft.messages.length > 0) ||
      raft.messagesAfterAppend.length > 0 ||
      raft.readStates.length > 0 ||
      commit !== log.committed ||
      term !== raft.term ||
      vote !== raft.vote ||
      lead !== raft.lead ||
      role !== raft.role ||
      offsetInProgress <= last ||
      (snapshot !== undefined && log.unstable.nextSnapshot() !== undefined) ||
      (log.applying < log.committed && log.hasNextCommittedEntries(!this.#isAsync))
    )
  }

  /**
   * Returns the pending work. In synchronous mode, call `advance` before the next call. In
   * asynchronous mode it may be called again immediately; storage work is returned in the order it
   * must be done.
   */
  ready(): Ready {
    const raft = this.#raft
    invariant(
      this.#stepsOnAdvance.length === 0,
      'advance() is called before the next Ready is accepted',
    )
    const { lead, log, role, term, vote } = raft
    const before = this.#previousHardState
    const isVoteOrTermNew = term !== before.term || vote !== before.vote
    const isNew = isVoteOrTermNew || log.committed !== before.commit
    const hardState = isNew ? raft.hardState() : undefined
    const { lead: leadBefore, role: roleBefore } = this.#previousSoftState
    const { unstable } = log
    // Usually at most one of these is present, and for heartbeats none, so check before calling.
    const entries = unstable.offsetInProgress > unstable.last ? NO_ENTRIES : unstable.nextEntries()
    const committedEntries =
      log.applying < log.committed ? log.nextCommittedEntries(!this.#isAsync) : NO_ENTRIES
    const snapshot = unstable.snapshot === undefined ? undefined : unstable.nextSnapshot()
    const ready: Ready = {
      softState: lead === leadBefore && role === roleBefore ? undefined : raft.softState(),
      hardState,
      readStates: raft.readStates.length === 0 ? NO_READ_STATES : raft.readStates,
      entries,
      snapshot,
      committedEntries,
      messages: this.#takeMessages(hardState, entries, snapshot, committedEntries),
      mustSync: entries.length > 0 || isVoteOrTermNew,
    }
    this.#accept(ready)
    return ready
  }

  /** Synchronous mode only: reports that the last Ready is persisted, sent and applied. */
  advance(): void {
    invariant(!this.#isAsync, 'advance() is only for synchronous storage writes')
    const steps = this.#stepsOnAdvance
    this.#stepsOnAdvance = []
    for (const message of steps) step(this.#raft, message)
  }

  /**
   * Requests the index at which a read that starts now is linearizable. The response is a ReadState
   * with the same context. It may never arrive (no leader, message lost), so retry after a timeout.
   * Contexts must be unique.
   */
  readIndex(context: Uint8Array): void {
    const entry: Entry = {
      type: 'EntryNormal',
      term: ZERO_TERM,
      index: 0 as LogIndex,
      data: context,
    }
    this.#stepLocal(createMessage({ type: 'MsgReadIndex', entries: [entry] }))
  }

  /** The current term, without the cost of a status. */
  get term(): Term {
    return this.#raft.term
  }

  /** Index of the last committed entry, without the cost of a status. */
  get committed(): LogIndex {
    return this.#raft.log.committed
  }

  /** Index of the last entry, which may not be durable yet. */
  get lastIndex(): LogIndex {
    return this.#raft.log.lastIndex()
  }

  /** The term of the last entry. */
  get lastTerm(): Term {
    return this.#raft.log.lastTerm()
  }

  /** Whether the rules of `EmptyMember` apply. */
  get hasLostData(): boolean {
    return this.#raft.hasLostData
  }

  /** This member ran before, and its log lacks the entries of that time. */
  reportDataLoss(loss: DataLoss): void {
    const raft = this.#raft
    if (raft.role !== 'follower') raft.becomeFollower(raft.term, NO_MEMBER)
    raft.hasLostData = true
    this.#emptyMember = new EmptyMember(raft, loss)
  }

  /**
   * This member has applied an entry that it proposed after its start. Its log therefore has every
   * committed entry that it may have lost.
   */
  reportCaughtUp(): void {
    this.#raft.hasLostData = false
    this.#emptyMember = undefined
  }

  /** The first entry that a MsgApp of this or a later term contradicts, if any. */
  findDivergence(append: RaftMessage, areDifferent: AreDifferent): LogIndex | undefined {
    return findDivergence(this.#raft.log, append, areDifferent)
  }

  /** Whether `campaign` starts with a pre-vote, and therefore cannot disrupt a working leader. */
  get usesPreVote(): boolean {
    return this.#raft.config.preVote
  }

  basicStatus(): BasicStatus {
    return basicStatusOf(this.#raft)
  }

  status(): Status {
    return statusOf(this.#raft)
  }

  /** From now on, a leader asks `compactedLog` for entries before it sends a snapshot. */
  useCompactedLog(compactedLog: CompactedLog): void {
    this.#raft.compactedLog = compactedLog
  }

  /** The `CompactedLog` has fetched what `id` needs, or has failed to. */
  resumeAppends(id: MemberId): void {
    const raft = this.#raft
    const progress = raft.role === 'leader' ? raft.tracker.progress.get(id) : undefined
    if (progress !== undefined) while (maybeSendAppend(raft, progress, false));
  }

  /** The last message to `id` could not be sent. */
  reportUnreachable(id: MemberId): void {
    this.#stepLocal(createMessage({ type: 'MsgUnreachable', from: id }))
  }

  /**
   * The snapshot that is sent to `id` ends at `index`, later than the one in its MsgSnap. The
   * leader then probes after `index`: the entries before it may be truncated by that time, and a
   * probe there would start another snapshot.
   */
  reportSnapshotIndex(id: MemberId, index: LogIndex): void {
    const { log, role, tracker } = this.#raft
    invariant(index <= log.committed, 'a snapshot holds committed entries only')
    const progress = role === 'leader' ? tracker.progress.get(id) : undefined
    if (progress?.state === 'snapshot' && index > progress.pendingSnapshot) {
      progress.becomeSnapshot(index)
    }
  }

  /** Reports the outcome of sending a snapshot. Without it, the leader never probes `id` again. */
  reportSnapshot(id: MemberId, outcome: 'finish' | 'failure'): void {
    const reject = outcome === 'failure'
    this.#stepLocal(createMessage({ type: 'MsgSnapStatus', from: id, reject }))
  }

  /**
   * Tries to transfer leadership to `to`, for up to electionTicks. Followers forward the request.
   */
  transferLeader(to: MemberId): void {
    this.#stepLocal(createMessage({ type: 'MsgTransferLeader', from: to }))
  }

  /**
   * Makes a follower forget its leader, so that it can vote immediately. Not with lease-based
   * reads.
   */
  forgetLeader(): void {
    this.#stepLocal(createMessage({ type: 'MsgForgetLeader' }))
  }

  /** Overrides the randomized election timeout until the next change of role or term. */
  setRandomizedElectionTimeoutTicks(ticks: number): void {
    this.#raft.randomizedElectionTimeoutTicks = ticks
  }

  #proposeEntries(entries: readonly Entry[]): ProposeResult {
    const result = step(
      this.#raft,
      createMessage({ type: 'MsgProp', from: this.#raft.id, entries }),
    )
    return result
  }

  #stepLocal(message: RaftMessage): void {
    const result = step(this.#raft, message)
    invariant(result === 'ok', 'only proposals may be dropped')
  }

  #takeMessages(
    hardState: HardState | undefined,
    entries: readonly Entry[],
    snapshot: Ready['snapshot'],
    committedEntries: readonly Entry[],
  ): readonly RaftMessage[] {
    const raft = this.#raft
    const messages = raft.messages
    const afterAppend = raft.messagesAfterAppend
    raft.messages = []
    raft.messagesAfterAppend = []
    if (!this.#isAsync) {
      const acknowledgement = this.#appendAcknowledgement(snapshot)
      for (const message of afterAppend) {
        if (message.to === raft.id) this.#stepsOnAdvance.push(message)
        else messages.push(message)
      }
      if (acknowledgement !== undefined) this.#stepsOnAdvance.push(acknowledgement)
      if (committedEntries.length > 0) {
        this.#stepsOnAdvance.push(applyAcknowledgement(raft, committedEntries))
      }
      return messages
    }
    const hasWork = entries.length > 0 || hardState !== undefined || snapshot !== undefined
    if (hasWork || afterAppend.length > 0) {
      const acknowledgement = this.#appendAcknowledgement(snapshot)
      // The leader's own MsgAppResp goes before the acknowledgement: while the entries are still in
      // the unstable part of the log their terms are found without asking the storage.
      if (acknowledgement !== undefined) afterAppend.push(acknowledgement)
      messages.push(appendRequest(raft, hardState, entries, snapshot, afterAppend))
    }
    if (committedEntries.length > 0) messages.push(applyRequest(raft, committedEntries))
    return messages
  }

  /**
   * The message that tells Raft that its writes are durable. It names the last entry of the whole
   * log rather than of this Ready, and is sent as long as any entry is unstable. An append from an
   * older term may still be in flight, and would otherwise be acknowledged after a newer one
   * replaced its entries (the ABA problem). Because the message has the current term, an
   * acknowledgement from an earlier term is ignored, and the next one covers its entries.
   */
  #appendAcknowledgement(snapshot: Ready['snapshot']): RaftMessage | undefined {
    const raft = this.#raft
    const { unstable } = raft.log
    const isLogUnstable = unstable.offset <= unstable.last
    if (!isLogUnstable && snapshot === undefined) return undefined
    const { id, term } = raft
    if (!isLogUnstable) {
      return createMessage({
        type: 'MsgStorageAppendResp',
        to: id,
        from: LOCAL_APPEND_THREAD,
        term,
        snapshot,
      })
    }
    return createMessage({
      type: 'MsgStorageAppendResp',
      to: id,
      from: LOCAL_APPEND_THREAD,
      term,
      index: unstable.last,
      logTerm: raft.log.lastTerm(),
      snapshot,
    })
  }

  #accept(ready: Ready): void {
    const raft = this.#raft
    if (ready.softState !== undefined) this.#previousSoftState = ready.softState
    if (ready.hardState !== undefined) this.#previousHardState = ready.hardState
    if (ready.readStates.length > 0) raft.readStates = []
    if (ready.entries.length > 0 || ready.snapshot !== undefined) {
      raft.log.unstable.acceptInProgress()
    }
    const last = ready.committedEntries.at(-1)
    if (last === undefined) return
    raft.log.acceptApplying(last.index, entriesSize(ready.committedEntries), !this.#isAsync)
  }
}

function appendRequest(
  raft: Raft,
  hardState: HardState | undefined,
  entries: readonly Entry[],
  snapshot: Ready['snapshot'],
  responses: readonly RaftMessage[],
): RaftMessage {
  return createMessage({
    type: 'MsgStorageAppend',
    to: LOCAL_APPEND_THREAD,
    from: raft.id,
    term: hardState?.term ?? ZERO_TERM,
    vote: hardState?.vote ?? NO_MEMBER,
    commit: hardState?.commit ?? (0 as LogIndex),
    entries,
    snapshot: snapshot === undefined || isEmptySnapshot(snapshot) ? undefined : snapshot,
    responses,
  })
}

function applyRequest(raft: Raft, committedEntries: readonly Entry[]): RaftMessage {
  return createMessage({
    type: 'MsgStorageApply',
    to: LOCAL_APPLY_THREAD,
    from: raft.id,
    entries: committedEntries,
    responses: [applyAcknowledgement(raft, committedEntries)],
  })
}

function applyAcknowledgement(raft: Raft, entries: readonly Entry[] = NO_ENTRIES): RaftMessage {
  return createMessage({
    type: 'MsgStorageApplyResp',
    to: raft.id,
    from: LOCAL_APPLY_THREAD,
    entries,
  })
}
