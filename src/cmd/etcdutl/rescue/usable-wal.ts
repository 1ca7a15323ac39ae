/** The part of a member's WAL that can be applied to its backend. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { NO_MEMBER } from '../../../base/ids.js'
import {
  type BackendPosition,
  snapshotOfBackend,
} from '../../../member/compose/backend-position.js'
import { nodeDisk } from '../../../platform/fs/disk.js'
import type { Log } from '../../../ports/log.js'
import { stagedName } from '../../../store/backend/engine-names.js'
import { readWalAfter } from '../../../store/wal/entries-after.js'
import { readWal } from '../../../store/wal/replay.js'
import { validSnapshots } from '../../../store/wal/valid-snapshots.js'
import { snapPath } from '../backend/open-backend.js'
import {
  assertStoreFits,
  MissingSnapshot,
  type ReadLog,
  readMemberLog,
} from '../datadir/member-files.js'
import type { Replayable, Survivor } from './survivor.js'

type Directories = Pick<Survivor, 'dataDir' | 'walDir'>

export interface UsableWal {
  readonly read: ReadLog
  /** Entries that bring a backend that is older than the snapshot of `read` up to that snapshot. */
  readonly catchUp?: Replayable
}

/**
 * Reads the entries that continue the backend, even if the directory is a copy of a running member
 * or has lost its snapshot files. Logs a warning for anything that cannot be used.
 */
export function readUsableWal(paths: Directories, backend: BackendPosition, log: Log): UsableWal {
  const { dataDir, walDir } = paths
  let read: ReadLog
  try {
    read = readMemberLog({ snapDir: snapPath(dataDir), walDir, log })
  } catch (error) {
    if (!(error instanceof MissingSnapshot) || backend.index === 0) throw error
    return { read: readWithoutSnapshot(paths, backend, log) }
  }
  const { snapshot } = read
  if (snapshot === undefined || backend.index >= snapshot.metadata.index) return { read }
  const { index } = snapshot.metadata
  if (backend.index === 0 || hasReceivedBackend(dataDir, index))
    assertStoreFits(read, backend.index)
  const base = snapshotOfBackend(backend)
  const after = readWalAfter({ disk: nodeDisk, directory: walDir }, backend)
  if (after !== undefined) {
    const entries = after.entries.filter((entry) => entry.index <= index)
    return { read, catchUp: { snapshot: base, entries } }
  }
  warnOfGap(paths, backend, log)
  const hardState = { ...read.hardState, commit: backend.index }
  return { read: { ...read, hardState, entries: [], snapshot: { ...base, data: snapshot.data } } }
}

/** Whether the backend received with the snapshot exists. Startup would install it. */
const hasReceivedBackend = (dataDir: string, index: number): boolean =>
  existsSync(join(dataDir, 'member', stagedName(index))) ||
  existsSync(join(snapPath(dataDir), `${index.toString(16).padStart(16, '0')}.snap.db`))

function readWithoutSnapshot(paths: Directories, backend: BackendPosition, log: Log): ReadLog {
  log.warn('no usable snapshot file; any v2 keys and v2 users of this member are lost', {
    'data-dir': paths.dataDir,
  })
  const wal = { disk: nodeDisk, directory: paths.walDir }
  const after = readWalAfter(wal, backend)
  if (after === undefined) warnOfGap(paths, backend, log)
  const { hardState, metadata } =
    after ?? readWal({ ...wal, from: validSnapshots(wal).at(-1) ?? backend })
  const applied = { term: backend.term, vote: NO_MEMBER, commit: backend.index }
  return {
    metadata: metadata ?? new Uint8Array(0),
    hardState: after === undefined ? applied : (hardState ?? applied),
    entries: after?.entries ?? [],
    snapshot: snapshotOfBackend(backend),
  }
}

function warnOfGap({ dataDir }: Directories, { index }: BackendPosition, log: Log): void {
  log.warn('the WAL does not continue the backend; v3 writes after backend-index are lost', {
    'data-dir': dataDir,
    'backend-index': index,
  })
}
