import { mark } from '../base/buggify.js'
import { type LogIndex, logIndex, nextIndex } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import { decodeConfChange } from '../core/raft/confchange/conf-change.js'
import type { MemoryStorage } from '../core/raft/memory-storage.js'
import type { Entry, HardState } from '../wire/raftpb.js'

/**
 * Raises the commit index that a restart begins with to what the backend and the log prove. Returns
 * the hard state when it is another one than on disk. Cost: the entries behind the commit index.
 *
 * A commit index alone costs no write of its own, so after a crash the log may know of less than
 * was applied. Only what is durable in the log is ever applied, and only what is committed, so the
 * entries up to the backend's index are both. Without this a leader could wait for ever: its
 * followers need a snapshot, and it may not make one while its store is ahead of what it applied.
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
 * The last change of membership that a proposed one follows; `commit` when there is none behind it.
 *
 * A leader takes a change only when it has applied all earlier ones, here and in etcd. So the later
 * entry proves the earlier one committed. The hard state that says so is written behind the
 * entries, and a torn write loses it. The member would then campaign with the voters from before
 * both changes. Their majority need not meet that of the voters after both (thesis 4.1): two
 * leaders would commit different entries in one place.
 */
function provenByChanges(storage: MemoryStorage, commit: LogIndex): LogIndex {
  const [first, end] = [nextIndex(commit), nextIndex(storage.lastIndex())]
  const entries = first < end ? storage.entries(first, end, Number.POSITIVE_INFINITY) : []
  invariant(typeof entries !== 'string', 'what is not committed is in the log')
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
 * Founding a cluster, a restore and `--force-new-cluster` write several changes at once, without a
 * leader and without a request id. They prove nothing: a founder that took a part of them for
 * committed could be a cluster by itself.
 */
function isProposedChange(entry: Entry): boolean {
  const change = decodeConfChange(entry)
  return change !== undefined && ('changes' in change || change.id !== 0n)
}
