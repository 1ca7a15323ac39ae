/** How a leader answers reads (thesis 6.4). */
import { type LogIndex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import type { RaftMessage } from './message.js'
import { jointVoteResult } from './quorum/joint.js'
import type { Raft } from './raft.js'
import { contextOf, PENDING_READS_MAX } from './read-only.js'
import { broadcastHeartbeat } from './replication.js'

/**
 * Answers a read at once, after a confirmation round, or after the first commit of the term. That
 * holds for a single voter too: what it acknowledged before a restart may be in its log above the
 * commit index that it had written.
 */
export function takeRead(raft: Raft, request: RaftMessage): void {
  if (!raft.hasCommittedInTerm()) {
    // Until then entries of former leaders may be committed that this leader does not know to be.
    if (raft.postponedReads.length < PENDING_READS_MAX) raft.postponedReads.push(request)
    return
  }
  // A leader that has removed itself leads on, and the one voter may have succeeded it.
  const isOnlyVoter = raft.tracker.isSingleton() && raft.tracker.isVoter(raft.id)
  if (isOnlyVoter || isQuorumWithAsker(raft, request)) {
    answerRead(raft, request, raft.log.committed)
  } else confirmRead(raft, request)
}

/**
 * The answer to a heartbeat proves that its sender was in no later term after the read began. The
 * asker proves the same to itself: it drops an answer of an earlier term than its own. That holds
 * for its own read only.
 */
function isQuorumWithAsker(raft: Raft, { from }: RaftMessage): boolean {
  if (!raft.config.askerConfirmsRead || from === NO_MEMBER || from === raft.id) return false
  const both = new Map<MemberId, boolean>().set(raft.id, true).set(from, true)
  return jointVoteResult(raft.tracker.config, both) === 'won'
}

/** The first commit of the term is there: takes up what waited for it. */
export function releasePostponedReads(raft: Raft): void {
  if (raft.postponedReads.length === 0) return
  invariant(raft.hasCommittedInTerm(), 'postponed reads wait for the first commit of the term')
  const requests = raft.postponedReads
  raft.postponedReads = []
  for (const request of requests) takeRead(raft, request)
}

function confirmRead(raft: Raft, request: RaftMessage): void {
  const { readOnlyOption } = raft.config
  switch (readOnlyOption) {
    case 'safe':
      raft.readOnly.add(request, raft.log.committed, raft.id)
      broadcastHeartbeat(raft, raft.readOnly.lastPendingContext())
      return
    case 'lease-based':
      answerRead(raft, request, raft.log.committed)
      return
    default:
      exhaustive(readOnlyOption)
  }
}

/** A follower answered the heartbeat of a confirmation round. */
export function takeReadConfirmation(raft: Raft, message: RaftMessage): void {
  if (raft.config.readOnlyOption !== 'safe' || message.context.length === 0) return
  const acks = raft.readOnly.acknowledge(message.from, message.context)
  if (acks === undefined || jointVoteResult(raft.tracker.config, acks) !== 'won') return
  for (const read of raft.readOnly.takeUpTo(message.context)) {
    answerRead(raft, read.request, read.index)
  }
}

function answerRead(raft: Raft, request: RaftMessage, index: LogIndex): void {
  if (request.from === NO_MEMBER || request.from === raft.id) {
    raft.readStates.push({ index, context: contextOf(request) })
    return
  }
  raft.send({ type: 'MsgReadIndexResp', to: request.from, index, entries: request.entries })
}
