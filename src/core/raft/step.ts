import { idToHex, type LogIndex, NO_MEMBER, ZERO_INDEX, ZERO_TERM } from '../../base/ids.js'
import { exhaustive } from '../../base/invariant.js'
import type { Entry, Snapshot } from '../../wire/raftpb.js'
import { stepCandidate } from './candidate.js'
import { describeConfig } from './describe.js'
import { handleVoteRequest, isIgnoredDuringLease, rejectVote, startElection } from './election.js'
import { entriesSize, payloadsSize } from './entry-size.js'
import { stepFollower } from './follower.js'
import { stepLeader } from './leader.js'
import { proposeAsLeader } from './leader-proposals.js'
import { NO_BYTES, type RaftMessage } from './message.js'
import type { Raft } from './raft.js'
import { outcomeText, type ProposeResult } from './raft-outcome.js'
import { hasForgottenEntries } from './rollback.js'

/** Handles one message, deterministically. */
export function step(raft: Raft, message: RaftMessage): ProposeResult {
  if (message.term !== 0 && message.term !== raft.term) {
    const isNewer = message.term > raft.term
    const shouldContinue = isNewer
      ? handleHigherTerm(raft, message)
      : handleLowerTerm(raft, message)
    if (!shouldContinue) return 'ok'
  }
  switch (message.type) {
    case 'MsgHup':
      startElection(raft, raft.config.preVote ? 'pre-election' : 'election')
      return 'ok'
    case 'MsgStorageAppendResp':
      if (message.index !== 0) {
        raft.log.stableTo({ term: message.logTerm, index: message.index })
      }
      if (message.snapshot !== undefined) onSnapshotInstalled(raft, message.snapshot)
      return 'ok'
    case 'MsgStorageApplyResp':
      onEntriesApplied(raft, message)
      return 'ok'
    case 'MsgVote':
    case 'MsgPreVote': {
      const rollback = raft.pendingRollback()
      if (rollback && !hasForgottenEntries(message, rollback)) rejectVote(raft, message)
      else handleVoteRequest(raft, message)
      return 'ok'
    }
    default:
      break
  }
  switch (raft.role) {
    case 'leader':
      return stepLeader(raft, message)
    case 'follower':
      return stepFollower(raft, message)
    case 'candidate':
    case 'pre-candidate':
      return stepCandidate(raft, message)
    default:
      return exhaustive(raft.role)
  }
}

/** Adopts the higher term, except for pre-votes. Returns whether to process the message further. */
function handleHigherTerm(raft: Raft, message: RaftMessage): boolean {
  const { type, from, term, reject } = message
  const isRequest = type === 'MsgVote' || type === 'MsgPreVote'
  if (isRequest && isIgnoredDuringLease(raft, message)) return false
  // A pre-vote request and its grant carry a future term that no member is in yet.
  if (type === 'MsgPreVote' || (type === 'MsgPreVoteResp' && !reject)) return true
  raft.logger.info(
    () =>
      `${raft.name} [term: ${raft.term}] received a ${type} message with higher term from ` +
      `${idToHex(from)} [term: ${term}]`,
  )
  const isFromLeader = type === 'MsgApp' || type === 'MsgHeartbeat' || type === 'MsgSnap'
  raft.becomeFollower(term, isFromLeader ? from : NO_MEMBER)
  return true
}

/** Handles a stale message, which is never processed further. */
function handleLowerTerm(raft: Raft, message: RaftMessage): false {
  const { type, from } = message
  const { checkQuorum, preVote } = raft.config
  if ((checkQuorum || preVote) && (type === 'MsgHeartbeat' || type === 'MsgApp')) {
    // This member may be stuck at a higher term, with its vote requests ignored because of the
    // leader's lease. The response carries the higher term, so the leader steps down and a new
    // election can take place.
    raft.send({ type: 'MsgAppResp', to: from })
  } else if (type === 'MsgPreVote') {
    // Without a response, two members with pre-vote on and off could deadlock.
    rejectVote(raft, message)
  } else if (type === 'MsgStorageAppendResp') {
    if (message.index !== 0) {
      // These entries may have been replaced since. A later acknowledgement will settle that.
      raft.logger.info(
        () =>
          `${raft.name} [term: ${raft.term}] ignored entry appends from a ${type} message ` +
          `with lower term [term: ${message.term}]`,
      )
    }
    // A snapshot holds committed state, which is the same in every term.
    if (message.snapshot !== undefined) onSnapshotInstalled(raft, message.snapshot)
  } else {
    raft.logger.info(
      () =>
        `${raft.name} [term: ${raft.term}] ignored a ${type} message with lower term from ` +
        `${idToHex(from)} [term: ${message.term}]`,
    )
  }
  return false
}

function onSnapshotInstalled(raft: Raft, snapshot: Snapshot): void {
  const { index } = snapshot.metadata
  raft.log.stableSnapshotTo(index)
  appliedTo(raft, index, 0)
}

function onEntriesApplied(raft: Raft, message: RaftMessage): void {
  const { entries } = message
  const last = entries.at(-1)
  if (last === undefined) return
  appliedTo(raft, last.index, entriesSize(entries))
  // Always 0 on a follower.
  if (raft.uncommittedBytes > 0) raft.reduceUncommitted(payloadsSize(entries))
}

/**
 * Records the applied index, and proposes leaving an auto-leave joint configuration once it is
 * applied.
 */
function appliedTo(raft: Raft, index: LogIndex, bytes: number): void {
  const { log, tracker } = raft
  // A snapshot may have overtaken entries that were being applied when it came.
  const applied = index > log.applied ? index : log.applied
  log.appliedTo(applied, bytes)
  if (!tracker.config.autoLeave || raft.role !== 'leader') return
  if (applied < raft.pendingConfIndex) return
  const config = tracker.config
  const result = proposeAsLeader(raft, [LEAVE_JOINT])
  if (result === 'ok') {
    raft.logger.info(
      () => `initiating automatic transition out of joint configuration ${describeConfig(config)}`,
    )
    return
  }
  // A leadership transfer is in progress. The next applied entry, or the next leader, retries.
  raft.logger.debug(
    () =>
      `cannot leave the joint configuration yet: ` +
      `${describeConfig(config)}: ${outcomeText(result)}`,
  )
}

/** An empty change means: leave the joint configuration. */
const LEAVE_JOINT: Entry = {
  type: 'EntryConfChangeV2',
  term: ZERO_TERM,
  index: ZERO_INDEX,
  data: NO_BYTES,
}
