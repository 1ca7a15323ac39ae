import { dirname } from 'node:path'
import { logIndex, NO_MEMBER, term, ZERO_INDEX, ZERO_TERM } from '../../../base/ids.js'
import { CommandFailure } from '../../../cli/command-failure.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { SnapshotError } from '../../../store/snapshot/snapshot-error.js'
import { SnapshotFiles } from '../../../store/snapshot/snapshot-files.js'
import { snapshotName } from '../../../store/snapshot/snapshot-name.js'
import { SpareSnapshot } from '../../../store/snapshot/spare-snapshot.js'
import { readWal, type WalContents, type WalPosition } from '../../../store/wal/replay.js'
import { hasSnapshotRecord, validSnapshots } from '../../../store/wal/valid-snapshots.js'
import { WalError } from '../../../store/wal/wal-error.js'
import type { Entry, HardState, Snapshot } from '../../../wire/raftpb.js'

/** The content of a member's WAL from its newest snapshot on. */
export interface ReadLog {
  readonly metadata: Uint8Array
  readonly hardState: HardState
  readonly entries: readonly Entry[]
  readonly snapshot: Snapshot | undefined
}

/** The WAL cannot be read without its newest snapshot, whose file is lost. */
export class MissingSnapshot extends CommandFailure {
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
  const snapshot = newestSnapshot(paths)
  const from = snapshot?.metadata ?? { index: ZERO_INDEX, term: ZERO_TERM }
  const contents = readWalFrom(paths, from)
  if (!contents.isSnapshotFound && snapshot !== undefined) {
    log.warn('failed to find the match snapshot record', { ...from, srcWAL: walDir, snapDir })
  }
  const { metadata, entries } = contents
  if (metadata === undefined) throw new CommandFailure(`${walDir}: the WAL has no metadata`)
  const found = contents.hardState ?? { term: ZERO_TERM, vote: NO_MEMBER, commit: ZERO_INDEX }
  const hardState = {
    ...found,
    term: term(Math.max(found.term, from.term)),
    commit: logIndex(Math.max(found.commit, from.index)),
  }
  return { metadata, hardState, entries, snapshot }
}

function readWalFrom(
  { snapDir, walDir }: { readonly snapDir: string; readonly walDir: string },
  from: WalPosition,
): WalContents {
  const wal = { disk: nodeDisk, directory: walDir }
  const assertNewest = (): void => {
    const newest = validSnapshots(wal).at(-1)?.index ?? 0
    if (newest > from.index) throw new MissingSnapshot(snapDir, newest)
  }
  try {
    const contents = readWal({ ...wal, from })
    // A snapshot received from the leader covers entries that were never in this WAL.
    if (contents.lastIndex > (contents.entries.at(-1) ?? from).index) assertNewest()
    return contents
  } catch (error) {
    if (error instanceof WalError && ['FILE_NOT_FOUND', 'ENTRY_GAP'].includes(error.code))
      assertNewest()
    throw error
  }
}

/** The newest intact snapshot that has a WAL record. Unlike startup, this renames no files. */
function newestSnapshot(paths: {
  readonly snapDir: string
  readonly walDir: string
  readonly log: Log
}): Snapshot | undefined {
  const { snapDir, walDir, log } = paths
  const files = new SnapshotFiles({ disk: nodeDisk, directory: snapDir, log })
  const spare = new SpareSnapshot(nodeDisk, dirname(snapDir)).read()
  const spareName = spare && snapshotName(spare.metadata)
  const names = new Set(nodeDisk.stat(snapDir) === undefined ? [] : files.list())
  if (spareName !== undefined) names.add(spareName)
  for (const name of [...names].sort().reverse()) {
    try {
      const snapshot = spare !== undefined && name === spareName ? spare : files.read(name)
      if (hasSnapshotRecord({ disk: nodeDisk, directory: walDir }, snapshot.metadata))
        return snapshot
    } catch (error) {
      if (!(error instanceof SnapshotError)) throw error
      log.warn('failed to read a snap file', { path: `${snapDir}/${name}`, error: error.message })
    }
  }
  return undefined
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
