/** The members of a cluster, according to what is intact in a data directory. Pure. */
import { clusterId } from '../../base/ids.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import { Membership } from '../../core/membership/membership.js'
import { readMembershipTree, type StoredMembership } from '../../core/membership/membership-tree.js'
import { V2Store } from '../../core/v2store/store.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { Findings } from './findings.js'

/** The membership in a snapshot; undefined if it is unreadable. Cost: parses the v2 store. */
export function membershipIn(snapshot: LargeSnapshot | undefined): StoredMembership | undefined {
  const tree = new V2Store()
  if (snapshot !== undefined && snapshot.data.length > 0) tree.recover(snapshot.data, 'cluster')
  const read = readMembershipTree(tree)
  return read.kind === 'read' ? read.stored : undefined
}

/** The membership after the WAL's committed entries, or else the backend's. It may be empty. */
export function knownMembership({ wal, backend }: Pick<Findings, 'wal' | 'backend'>): Membership {
  const position = 'position' in backend ? backend.position : undefined
  const learnersMax = Number.POSITIVE_INFINITY
  if (wal.kind !== 'intact' || wal.isSnapshotLost || (position?.index ?? 0) > wal.lastIndex) {
    const id = wal.kind === 'intact' ? wal.clusterId : clusterId(0n)
    return new Membership({ clusterId: id, stored: position?.membership, learnersMax })
  }
  const stored = membershipIn(wal.snapshot)
  return dryRunChanges({
    membership: new Membership({ clusterId: wal.clusterId, stored, learnersMax }),
    voters: wal.record.confState?.voters ?? [],
    entries: wal.entries.filter(({ index }) => index <= wal.hardState.commit),
    appliedIndex: wal.record.index,
  }).membership
}
