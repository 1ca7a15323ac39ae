/** How a leader handles ReadIndex requests (thesis 6.4). */
import { threshold } from '../../base/fault-injection/buggify.js'
import { type LogIndex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import type { RaftMessage } from './message.js'
import { jointVoteResult } from './quorum/joint.js'
import type { Raft } from './raft.js'
import { contextOf, PENDING_READS_MAX } from './read-only.js'
import { broadcastHeartbeat } from './replication.js'

/**
 * Responds to a ReadIndex request immediately, after a heartbeat round, or after the first commit
 * of the term. Even a single voter waits for that commit: entries that it acknowledged before a
 * restart may be above the commit index that it had persisted.
 */
export function handleReadIndex(raft: Raft, request: RaftMessage): void {
  if (!raft.hasCommittedInTerm()) {
    // Until then, entries of earlier leaders may be committed without this leader knowing it.
    if (raft.postponedReads.length < threshold('raft/pending-reads', PENDING_READS_MAX))
      raft.postponedReads.push(request)
    return
  }
  // A leader that removed itself keeps leading, and the only voter may have replaced it by now.
  const isOnlyVoter = raft.tracker.isSingleton() && raft.tracker.isVoter(raft.id)
  if (isOnlyVoter || isQuorumWithRequester(raft, request)) {
    respondToRead(raft, request, raft.log.committed)
  } else confirmRead(raft, request)
}

/**
 * A heartbeat response proves that its sender was in no later term after the read began. The
 * requester can prove the same to itself, because it drops a response from an earlier term than its
 * own. This is valid only for its own read.
 */
function isQuorumWithRequester(raft: Raft, { from }: RaftMessage): boolean {
  if (!raft.config.requesterConfirmsRead || from === NO_MEMBER || from === raft.id) return false
  const both = new Map<MemberId, boolean>().set(raft.id, true).set(from, true)
  return jointVoteResult(raft.tracker.config, both) === 'won'
}

/** Resumes the reads that waited for the first commit of the term. */
export function releasePostponedReads(raft: Raft): void {
  if (raft.postponedReads.length === 0) return
  invariant(raft.hasCommittedInTerm(), 'postponed reads wait for the first commit of the term')
  const requests = raft.postponedReads
  raft.postponedReads = []
  for (const request of requests) handleReadIndex(raft, request)
}

function confirmRead(raft: Raft, request: RaftMessage): void {
  const { readOnlyOption } = raft.config
  switch (readOnlyOption) {
    case 'safe':
      raft.readOnly.add(request, raft.log.committed, raft.id)
      broadcastHeartbeat(raft, raft.readOnly.lastPendingContext())
      return
    case 'lease-based':
      respondToRead(raft, request, raft.log.committed)
      return
    default:
      exhaustive(readOnlyOption)
  }
}

/** Handles a follower's response to the heartbeat of a confirmation round. */
export function handleReadConfirmation(raft: Raft, message: RaftMessage): void {
  if (raft.config.readOnlyOption !== 'safe' || message.context.length === 0) return
  const acks = raft.readOnly.acknowledge(message.from, message.context)
  if (acks === undefined || jointVoteResult(raft.tracker.config, acks) !== 'won') return
  for (const read of raft.readOnly.takeUpTo(message.context)) {
    respondToRead(raft, read.request, read.index)
  }
}

function respondToRead(raft: Raft, request: RaftMessage, index: LogIndex): void {
  if (request.from === NO_MEMBER || request.from === raft.id) {
    raft.readStates.push({ index, context: contextOf(request) })
    return
  }
  raft.send({ type: 'MsgReadIndexResp', to: request.from, index, entries: request.entries })
}
