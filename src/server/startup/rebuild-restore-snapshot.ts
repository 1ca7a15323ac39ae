/** Rebuilds the lost snapshot file that `etcdutl snapshot restore` wrote. */
import { ZERO_INDEX } from '../../base/ids.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import { Membership } from '../../core/membership/membership.js'
import { saveNewMember } from '../../core/membership/membership-tree.js'
import { V2Store } from '../../core/v2store/store.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { promisedVoid } from '../../store/backend/promised.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { ConfState } from '../../wire/raftpb.js'
import { entriesFrom } from '../bootstrap/force-new-cluster.js'
import { importSource } from '../datadir/etcd-database-file.js'
import type { StartupContext } from './phases.js'
import { RESTORE_TERM } from './recovery-hints.js'

/**
 * Saves that snapshot again if the start found none. Returns whether it did; the caller must then
 * reopen the WAL.
 *
 * The WAL of a restore can be replayed from its first entry, but the restored keys are in no entry.
 * Without the snapshot, a leader would send a new member that log instead of the backend.
 */
export async function maybeRebuildRestoreSnapshot(
  { config, log, snapshots }: Pick<StartupContext, 'config' | 'log' | 'snapshots'>,
  { clusterId, isNew, snapshot, storage }: StartPoint,
): Promise<boolean> {
  const disk = nodeDisk
  if (isNew || snapshot !== undefined) return false
  // Saves a second read of the WAL in directories that were never restored.
  if (disk.stat(importSource({ disk, dataDir: config.dataDir })) === undefined) return false
  const records = validSnapshots({ disk, directory: config.walDir })
  const record = records.find(({ term }) => term === RESTORE_TERM)
  if (record === undefined) return false
  log.warn(
    'the snapshot file of the restore is missing or corrupt; rebuilding it from the WAL. Any v2 ' +
      'keys and v2 users that came with the restore are lost',
  )
  const members = dryRunChanges({
    membership: new Membership({ clusterId }),
    voters: [],
    entries: entriesFrom(storage, storage.firstIndex()).slice(0, record.index),
    appliedIndex: ZERO_INDEX,
  }).membership.members()
  const tree = new V2Store()
  for (const member of members) saveNewMember(tree, member)
  const confState = ConfState.create({ voters: members.map(({ id }) => id) })
  const metadata = { index: record.index, term: record.term, confState }
  await promisedVoid((done) => snapshots.save({ data: tree.saveNoCopy(), metadata }, done))
  return true
}
