import type { MemberId } from '../../../base/ids.js'
import { majorityVoteResult, type VoteResult } from './majority.js'

/**
 * Two majorities that must both agree (Raft §6). Without outgoing voters, only `incoming` counts.
 */
export interface JointVoters {
  readonly incoming: ReadonlySet<MemberId>
  readonly outgoing: ReadonlySet<MemberId>
}

/** Won when both are won, lost when either is lost. */
export function jointVoteResult(
  voters: JointVoters,
  votes: ReadonlyMap<MemberId, boolean>,
): VoteResult {
  const incoming = majorityVoteResult(voters.incoming, votes)
  const outgoing = majorityVoteResult(voters.outgoing, votes)
  if (incoming === outgoing) return incoming
  return incoming === 'lost' || outgoing === 'lost' ? 'lost' : 'pending'
}
