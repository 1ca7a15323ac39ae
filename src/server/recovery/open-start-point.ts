import { idToHex } from '../../base/ids.js'
import { MemoryStorage } from '../../core/raft/memory-storage.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { Wal } from '../../store/wal/wal.js'
import type { WalOptions } from '../../store/wal/wal-options.js'
import { ConfState } from '../../wire/raftpb.js'
import type { IntactWal } from './inspect-wal.js'

const NO_DATA = new Uint8Array(0)

/**
 * Opens an inspected WAL for appending, which sets a torn last write aside. If the snapshot file is
 * lost, the snapshot has no data.
 */
export function openStartPoint(options: WalOptions, found: IntactWal): StartPoint {
  const { id, clusterId, hardState, record, replay } = found
  const metadata = { ...record, confState: record.confState ?? ConfState.create({}) }
  const snapshot = found.isSnapshotLost ? { data: NO_DATA, metadata } : found.snapshot
  const storage = new MemoryStorage()
  if (snapshot !== undefined) storage.applySnapshot({ ...snapshot, data: NO_DATA })
  storage.append(found.entries)
  storage.setHardState(hardState)
  const { wal } = Wal.open({ ...options, from: record, replay })
  options.log?.info('restarting local member', {
    'cluster-id': idToHex(clusterId),
    'local-member-id': idToHex(id),
    'commit-index': hardState.commit,
  })
  const isAlone = snapshot?.metadata.confState.voters.length === 1
  return { id, clusterId, wal, storage, snapshot, remotes: [], isNew: false, isAlone }
}
