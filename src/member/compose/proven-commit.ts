import { mark } from '../../base/fault-injection/buggify.js'
import { type LogIndex, logIndex, nextIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { decodeConfChange } from '../../core/raft/confchange/conf-change.js'
import type { MemoryStorage } from '../../core/raft/memory-storage.js'
import type { Entry, HardState } from '../../wire/raftpb.js'

/**
 * On restart, raises the commit index to what the backend and the Raft log prove to be committed.
 * Returns the new hard state if it differs from the one in the WAL. Linear in the number of entries
 * after the commit index.
 *
 * A change of the commit index alone is not written at once, so after a crash the WAL's commit
 * index can be lower than the applied index. An entry is applied only when it is durable and
 * committed, so that holds for all entries up to the backend's consistent index. Without this step
 * a leader could wait forever: its followers need a snapshot, and it cannot create one while its
 * backend is ahead of its applied index.
 */
export function raiseCommitToProven(
  storage: MemoryStorage,
  consistentIndex: LogIndex,
): HardState | undefined {
  const { hardState } = storage.initialState()
  const applied = Math.min(consistentIndex, storage.lastIndex())
  const commit = logIndex(Math.max(applied, provenByChanges(storage, hardState.commit)))
  if (commit <= hardState.commit) return undefined
  mark('member/commit-proven')
  const raised = { ...hardState, commit }
  storage.setHardState(raised)
  return raised
}

/**
 * The index of the last membership change that is followed by a proposed one, or `commit` if there
 * is none after `commit`.
 *
 * A leader accepts a change only after it has applied all earlier ones, here and in etcd. The later
 * entry therefore proves that the earlier one is committed. The hard state that records this is
 * written after the entries, and a torn write can lose it. The member would then campaign with the
 * voters from before both changes. Their majority need not overlap with the majority after both
 * changes (Raft thesis 4.1), so two leaders could commit different entries at the same index.
 */
function provenByChanges(storage: MemoryStorage, commit: LogIndex): LogIndex {
  const [first, end] = [nextIndex(commit), nextIndex(storage.lastIndex())]
  const entries = first < end ? storage.entries(first, end, Number.POSITIVE_INFINITY) : []
  invariant(typeof entries !== 'string', 'uncommitted entries are in the Raft log')
  let proven = commit
  let lastChange = commit
  for (const entry of entries) {
    if (entry.type === 'EntryNormal') continue
    if (isProposedChange(entry)) proven = lastChange
    lastChange = entry.index
  }
  return proven
}

/**
 * Bootstrap, restore and `--force-new-cluster` write several changes at once, without a leader and
 * without a request id. Those prove nothing: an initial member that treated only some of them as
 * committed could form a cluster on its own.
 */
function isProposedChange(entry: Entry): boolean {
  const change = decodeConfChange(entry)
  return change !== undefined && ('changes' in change || change.id !== 0n)
}
