import { dirname } from 'node:path'
import { logIndex, ZERO_INDEX } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { V2Store } from '../../../core/v2store/store.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { replaceOr, rescue } from '../../../server/recovery/advice.js'
import { inspectWal } from '../../../server/recovery/inspect-wal.js'
import { RecoveryError } from '../../../server/recovery/recovery-error.js'
import { wholeSnapshot } from '../../../store/snapshot/snapshot-file.js'
import { notFound } from '../../../store/wal/replay.js'
import { WalMetadata } from '../../../wire/disk-messages.js'
import type { Entry, HardState, Snapshot } from '../../../wire/raftpb.js'

/** The content of a member's WAL from its newest snapshot on. */
export interface ReadLog {
  readonly metadata: Uint8Array
  readonly hardState: HardState
  readonly entries: readonly Entry[]
  readonly snapshot: Snapshot | undefined
}

/** The WAL cannot be read without its newest snapshot, whose file is lost. */
class MissingSnapshot extends CommandFailure {
  constructor(snapDir: string, index: number) {
    super(
      `${snapDir}: the snapshot file of entry ${index} is missing or corrupt: start the member ` +
        'once, so that it rebuilds the file from the backend, or use etcdutl rescue',
    )
  }
}

/** Reads the WAL and snapshot without modifying them. A torn tail is ignored. */
export function readMemberLog(paths: {
  readonly snapDir: string
  readonly walDir: string
  readonly log: Log
}): ReadLog {
  const { snapDir, walDir, log } = paths
  const location = { disk: nodeDisk, dataDir: dirname(dirname(snapDir)), walDir }
  const wal = inspectWal(location)
  if (wal.kind === 'missing') throw notFound(walDir)
  if (wal.kind === 'corrupt') {
    const advice = replaceOr(rescue(location), [], undefined)
    throw new RecoveryError({ code: 'WAL_CORRUPT', problem: wal.problem, advice })
  }
  for (const file of wal.corruptSnapshots) log.warn('failed to read a snap file', { ...file })
  if (wal.isSnapshotLost) throw new MissingSnapshot(snapDir, wal.record.index)
  const { hardState, entries, snapshot } = wal
  return {
    metadata: WalMetadata.encode({ NodeID: wal.id, ClusterID: wal.clusterId }),
    hardState,
    entries,
    snapshot: snapshot && wholeSnapshot(snapshot),
  }
}

/** The v2 store of a snapshot; empty without one. Throws if it is unreadable. */
export function v2StoreOf(snapshot: Snapshot | undefined): V2Store {
  const tree = new V2Store()
  const recovered = snapshot?.data.length ? tree.recover(snapshot.data) : undefined
  if (recovered?.kind !== 'unreadable') return tree
  throw new CommandFailure(`failed to recover v2store from snapshot: ${recovered.reason}`)
}

/**
 * The hard state with a commit index that covers what the backend has applied. This project writes
 * that index only with later entries, and etcd's `--force-new-cluster` drops entries above it.
 */
export function provenState(read: ReadLog, applied: number): HardState {
  const last = read.entries.at(-1)?.index ?? read.snapshot?.metadata.index ?? ZERO_INDEX
  const commit = Math.max(read.hardState.commit, Math.min(applied, last))
  return { ...read.hardState, commit: logIndex(commit) }
}

/** Rejects a backend that the WAL does not continue: a copy of it could not be started. */
export function assertStoreFits({ entries, snapshot }: ReadLog, applied: number): void {
  const needed = snapshot?.metadata.index ?? 0
  const last = entries.at(-1)?.index ?? needed
  if (applied > last) {
    throw new CommandFailure(
      `the backend has applied entry ${applied}, but the WAL ends at entry ${last}, as in a copy ` +
        'of a running member: make a consistent data directory of it with etcdutl rescue',
    )
  }
  if (applied >= needed) return
  throw new CommandFailure(
    `the backend is at entry ${applied}, but the WAL begins after entry ${needed}: start the ` +
      'member once, so that it installs the snapshot that it received',
  )
}
