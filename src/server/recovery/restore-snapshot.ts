import { type ClusterId, ZERO_INDEX } from '../../base/ids.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import { Membership } from '../../core/membership/membership.js'
import { saveNewMember } from '../../core/membership/membership-tree.js'
import { V2Store } from '../../core/v2store/store.js'
import type { WalPosition } from '../../store/wal/replay.js'
import { ConfState, type Entry, type Snapshot } from '../../wire/raftpb.js'

/** The term of the snapshot that a restore writes. No member is ever leader in it. */
export const RESTORE_TERM = 1

/**
 * Rebuilds the snapshot that `etcdutl snapshot restore` wrote, from the first entries of its WAL.
 */
export function restoreSnapshotOf(
  { clusterId, entries }: { readonly clusterId: ClusterId; readonly entries: readonly Entry[] },
  { index, term }: WalPosition,
): Snapshot {
  const members = dryRunChanges({
    membership: new Membership({ clusterId }),
    voters: [],
    entries: entries.slice(0, index),
    appliedIndex: ZERO_INDEX,
  }).membership.members()
  const tree = new V2Store()
  for (const member of members) saveNewMember(tree, member)
  const confState = ConfState.create({ voters: members.map(({ id }) => id) })
  return { data: tree.saveNoCopy(), metadata: { index, term, confState } }
}
