import { type LogIndex, type MemberId, ZERO_INDEX } from '../../src/base/ids.js'
import type { JointVoters } from '../../src/core/raft/quorum/joint.js'
import { EMPTY_CONFIG, ProgressTracker } from '../../src/core/raft/tracker/progress-tracker.js'

/** The commit index that a leader computes. A voter that has acknowledged nothing counts as 0. */
export function jointCommittedIndex(
  voters: JointVoters,
  acknowledged: (voter: MemberId) => LogIndex | undefined,
): LogIndex {
  const tracker = new ProgressTracker({ countMax: 1, bytesMax: 1 })
  const progress = new Map(
    [...voters.incoming, ...voters.outgoing].map((id) => {
      const member = tracker.createProgress(id, ZERO_INDEX, false)
      member.match = acknowledged(id) ?? ZERO_INDEX
      return [id, member]
    }),
  )
  tracker.replace({ ...EMPTY_CONFIG, ...voters }, progress)
  return tracker.committedIndex()
}
