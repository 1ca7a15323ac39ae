/** Handles a message as a candidate or pre-candidate. */
import { idToHex, NO_MEMBER } from '../../base/ids.js'
import { exhaustive } from '../../base/invariant.js'
import { campaign, countVote } from './election.js'
import { handleAppendEntries, handleHeartbeat, handleSnapshot } from './follower.js'
import type { RaftMessage } from './message.js'
import type { Raft } from './raft.js'
import { DROPPED, type ProposeResult } from './raft-outcome.js'
import { broadcastAppend } from './replication.js'

export function stepCandidate(raft: Raft, message: RaftMessage): ProposeResult {
  const { logger, name } = raft
  const voteType = raft.role === 'pre-candidate' ? 'MsgPreVoteResp' : 'MsgVoteResp'
  switch (message.type) {
    case 'MsgProp':
      logger.info(() => `${name} no leader at term ${raft.term}; dropping proposal`)
      return DROPPED['no-leader']
    case 'MsgApp':
      raft.becomeFollower(message.term, message.from)
      handleAppendEntries(raft, message)
      return 'ok'
    case 'MsgHeartbeat':
      raft.becomeFollower(message.term, message.from)
      handleHeartbeat(raft, message)
      return 'ok'
    case 'MsgSnap':
      raft.becomeFollower(message.term, message.from)
      handleSnapshot(raft, message)
      return 'ok'
    case voteType:
      handleVoteResponse(raft, message)
      return 'ok'
    case 'MsgTimeoutNow':
      logger.debug(
        () =>
          `${name} is already campaigning in term ${raft.term}, so it ignores ` +
          `MsgTimeoutNow from ${idToHex(message.from)}`,
      )
      return 'ok'
    default:
      return 'ok'
  }
}

function handleVoteResponse(raft: Raft, message: RaftMessage): void {
  const result = countVote(raft, message)
  switch (result) {
    case 'won':
      if (raft.role === 'pre-candidate') {
        campaign(raft, 'election')
        return
      }
      raft.becomeLeader()
      broadcastAppend(raft)
      return
    case 'lost':
      // Keep our own term, because a MsgPreVoteResp may carry a future one.
      raft.becomeFollower(raft.term, NO_MEMBER)
      return
    case 'pending':
      return
    default:
      exhaustive(result)
  }
}
