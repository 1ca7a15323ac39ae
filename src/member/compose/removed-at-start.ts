import { type MemberId, nextIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { StartPoint } from './start-point.js'

/**
 * The other members that the committed Raft log removes. The cost is linear in the number of its
 * entries.
 *
 * A start replays the membership from the last snapshot, so it passes through states that still
 * list those members. After `--force-new-cluster` they may be running in the old cluster, under the
 * same cluster id. If this member is a copy, a connection to them would take over the streams of
 * the original member, receive its forwarded writes, and acknowledge entries in its name.
 */
export function removedAtStart(
  { id, snapshot, storage }: Pick<StartPoint, 'id' | 'snapshot' | 'storage'>,
  { backend, membership }: Pick<ReplicatedState, 'backend' | 'membership'>,
): ReadonlySet<MemberId> {
  const [first, end] = [storage.firstIndex(), nextIndex(storage.initialState().hardState.commit)]
  const entries = first < end ? storage.entries(first, end, Number.POSITIVE_INFINITY) : []
  invariant(typeof entries !== 'string', 'the Raft log is in memory at startup')
  const replayed = dryRunChanges({
    membership,
    voters: snapshot?.metadata.confState.voters ?? [],
    entries,
    appliedIndex: backend.consistentIndex,
  })
  return new Set(replayed.membership.removedIds().filter((removed) => removed !== id))
}
