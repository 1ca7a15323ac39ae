import type { LogIndex, MemberId } from '../../../base/ids.js'

export type VoteResult = 'pending' | 'lost' | 'won'

/** The commit index of an empty set of voters, so that it never limits a joint configuration. */
const UNBOUNDED_INDEX = Number.POSITIVE_INFINITY as LogIndex

/**
 * The highest index that a majority of the first `count` indexes has reached. Sorts them in place
 * with insertion sort, which for real cluster sizes beats anything that allocates. O(count^2).
 */
export function majorityIndex(indexes: LogIndex[], count: number): LogIndex {
  if (count === 0) return UNBOUNDED_INDEX
  for (let i = 1; i < count; i++) {
    const value = indexes[i] as LogIndex
    let at = i - 1
    while (at >= 0 && (indexes[at] as LogIndex) > value) {
      indexes[at + 1] = indexes[at] as LogIndex
      at -= 1
    }
    indexes[at + 1] = value
  }
  const quorum = Math.floor(count / 2) + 1
  return indexes[count - quorum] as LogIndex
}

/**
 * The result of the votes so far. An empty set of voters wins, so that it never blocks a joint
 * vote.
 */
export function majorityVoteResult(
  voters: ReadonlySet<MemberId>,
  votes: ReadonlyMap<MemberId, boolean>,
): VoteResult {
  if (voters.size === 0) return 'won'
  let granted = 0
  let missing = 0
  for (const voter of voters) {
    const vote = votes.get(voter)
    if (vote === undefined) missing += 1
    else if (vote) granted += 1
  }
  const quorum = Math.floor(voters.size / 2) + 1
  if (granted >= quorum) return 'won'
  return granted + missing >= quorum ? 'pending' : 'lost'
}
