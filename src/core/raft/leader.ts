/** Handles a message as the leader. */
import { idToHex, type MemberId, NO_MEMBER, ZERO_INDEX } from '../../base/ids.js'
import { describeProgress } from './describe.js'
import { proposeAsLeader } from './leader-proposals.js'
import { handleReadConfirmation, handleReadIndex, releasePostponedReads } from './leader-reads.js'
import type { RaftMessage } from './message.js'
import type { Raft } from './raft.js'
import type { ProposeResult } from './raft-outcome.js'
import {
  broadcastAppend,
  maybeCommit,
  maybeSendAppend,
  sendAppend,
  sendTimeoutNow,
} from './replication.js'
import type { Progress } from './tracker/progress.js'

export function stepLeader(raft: Raft, message: RaftMessage): ProposeResult {
  switch (message.type) {
    case 'MsgCheckQuorum':
      checkQuorum(raft)
      return 'ok'
    case 'MsgProp':
      return proposeAsLeader(raft, message.entries)
    case 'MsgReadIndex':
      handleReadIndex(raft, message)
      return 'ok'
    case 'MsgForgetLeader':
      return 'ok'
    default:
      break
  }
  const progress = raft.tracker.progress.get(message.from)
  if (progress === undefined) {
    raft.logger.debug(() => `${raft.name} ignored nonmember ${idToHex(message.from)}`)
    return 'ok'
  }
  switch (message.type) {
    case 'MsgAppResp':
      progress.recentActive = true
      if (message.reject) onAppendRejected(raft, progress, message)
      else onAppendAccepted(raft, progress, message)
      return 'ok'
    case 'MsgHeartbeatResp':
      onHeartbeatResponse(raft, progress, message)
      return 'ok'
    case 'MsgSnapStatus':
      onSnapshotReported(raft, progress, message)
      return 'ok'
    case 'MsgUnreachable':
      // Optimistically sent entries were probably lost, so probe the follower again.
      if (progress.state === 'replicate') progress.becomeProbe()
      raft.logger.debug(
        () =>
          `${raft.name} failed to send message to ${idToHex(progress.id)} because it is ` +
          `unreachable [${describeProgress(progress)}]`,
      )
      return 'ok'
    case 'MsgTransferLeader':
      transferLeadership(raft, progress)
      return 'ok'
    default:
      return 'ok'
  }
}

function checkQuorum(raft: Raft): void {
  const { tracker } = raft
  if (!tracker.isQuorumActive() && !tracker.isQuorumJoining(raft.id)) {
    raft.logger.warning(() => `${raft.name} stepped down to follower since quorum is not active`)
    raft.becomeFollower(raft.term, NO_MEMBER)
  }
  for (const member of tracker.members) {
    if (member.id !== raft.id) member.onQuorumChecked()
  }
}

/**
 * The follower's log lacks the entry that the append referred to. The hint is the end of its log
 * or, if it has a term, says that the follower has no later term below that index. The leader then
 * skips all of its own entries with later terms (end of Raft §5.3), so that each round trip skips
 * at least one whole term.
 */
function onAppendRejected(raft: Raft, progress: Progress, message: RaftMessage): void {
  const { rejectHint, logTerm, index } = message
  raft.logger.debug(
    () =>
      `${raft.name} received MsgAppResp(rejected, hint: (index ${rejectHint}, term ${logTerm})) ` +
      `from ${idToHex(progress.id)} for index ${index}`,
  )
  let hint = rejectHint
  if (logTerm > 0) {
    hint = raft.log.findConflictByTerm(hint, logTerm).index
    hint = raft.compactedLog?.findConflictByTerm(progress.id, hint, logTerm) ?? hint
  }
  if (!progress.maybeDecreaseTo(index, hint)) return
  raft.logger.debug(
    () =>
      `${raft.name} decreased progress of ${idToHex(progress.id)} to ` +
      `[${describeProgress(progress)}]`,
  )
  if (progress.state === 'replicate') progress.becomeProbe()
  sendAppend(raft, progress)
}

/** The follower has everything up to the message's index. */
function onAppendAccepted(raft: Raft, progress: Progress, message: RaftMessage): void {
  const { index } = message
  if (index > raft.log.lastIndex()) {
    raft.logger.warning(
      () =>
        `${raft.name} ignored ${idToHex(progress.id)}'s acknowledgement of unsent entry ${index}`,
    )
    return
  }
  const isAdvanced = progress.maybeUpdate(index)
  // A response that does not advance `match` can still confirm the position of a probe.
  const endsProbe = progress.match === index && progress.state === 'probe'
  if (!isAdvanced && !endsProbe) return
  const isOther = progress.id !== raft.id
  advanceState(raft, progress, message)
  if (maybeCommit(raft)) {
    releasePostponedReads(raft)
    broadcastAppend(raft)
  } else if (isOther && progress.canBumpCommit(raft.log.committed)) {
    // Send the commit index now instead of with the next heartbeat.
    sendAppend(raft, progress)
  }
  // The in-flight window may now have capacity for several size-limited messages.
  if (isOther) while (maybeSendAppend(raft, progress, false));
  if (progress.id === raft.leadTransferee && progress.match === raft.log.lastIndex()) {
    raft.logger.info(
      () => `${raft.name} sent MsgTimeoutNow to ${idToHex(progress.id)} after received MsgAppResp`,
    )
    sendTimeoutNow(raft, progress.id)
  }
}

function advanceState(raft: Raft, progress: Progress, message: RaftMessage): void {
  switch (progress.state) {
    case 'probe':
      progress.becomeReplicate()
      return
    case 'snapshot':
      // It does not matter which snapshot the follower has, only that our log continues from it.
      if (progress.match + 1 < raft.log.firstIndex()) return
      raft.logger.debug(
        () =>
          `${raft.name} recovered from needing snapshot, resumed sending replication messages ` +
          `to ${idToHex(progress.id)} [${describeProgress(progress)}]`,
      )
      progress.becomeProbe()
      progress.becomeReplicate()
      return
    case 'replicate':
      progress.inflights.freeUpTo(message.index)
      return
  }
}

function onHeartbeatResponse(raft: Raft, progress: Progress, message: RaftMessage): void {
  progress.recentActive = true
  progress.isAppendPaused = false
  // With a full window this sends an empty append, which restarts replication if all were lost.
  if (progress.match < raft.log.lastIndex() || progress.state === 'probe') {
    sendAppend(raft, progress)
  }
  handleReadConfirmation(raft, message)
}

function onSnapshotReported(raft: Raft, progress: Progress, message: RaftMessage): void {
  if (progress.state !== 'snapshot') return
  if (message.reject) progress.pendingSnapshot = ZERO_INDEX
  progress.becomeProbe()
  const verdict = message.reject ? 'failed' : 'succeeded'
  raft.logger.debug(
    () =>
      `${raft.name} snapshot ${verdict}, resumed sending replication messages to ` +
      `${idToHex(progress.id)} [${describeProgress(progress)}]`,
  )
  // After a success, wait for its MsgAppResp. After a failure, wait for a heartbeat interval.
  progress.isAppendPaused = true
}

function transferLeadership(raft: Raft, progress: Progress): void {
  const { logger, name } = raft
  const to: MemberId = progress.id
  const toName = idToHex(to)
  if (progress.isLearner) {
    logger.debug(() => `${name} does not transfer leadership to learner ${toName}`)
    return
  }
  const previous = raft.leadTransferee
  if (previous !== NO_MEMBER) {
    if (previous === to) {
      logger.info(
        () =>
          `${name} [term ${raft.term}] transfer leadership to ${toName} is in progress, ` +
          `ignores request to same node ${toName}`,
      )
      return
    }
    raft.abortLeaderTransfer()
    logger.info(
      () =>
        `${name} [term ${raft.term}] abort previous transferring leadership to ` +
        idToHex(previous),
    )
  }
  if (to === raft.id) {
    logger.debug(() => `${name} ignored a leadership transfer to itself`)
    return
  }
  logger.info(() => `${name} [term ${raft.term}] starts to transfer leadership to ${toName}`)
  // The transfer must finish within one election timeout.
  raft.electionElapsed = 0
  raft.leadTransferee = to
  if (progress.match !== raft.log.lastIndex()) {
    sendAppend(raft, progress)
    return
  }
  sendTimeoutNow(raft, to)
  logger.info(
    () =>
      `${name} sends MsgTimeoutNow to ${toName} immediately as ${toName} already has ` +
      'up-to-date log',
  )
}
