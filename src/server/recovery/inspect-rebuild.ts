/** Finds out how far back the WAL reaches. Cost: reads and verifies every WAL file. */
import type { BackendPosition } from '../../member/compose/backend-position.js'
import { IMPORTED_DATABASE, LIVE } from '../../store/backend/engine-names.js'
import { readWalAfter } from '../../store/wal/entries-after.js'
import { validSnapshots } from '../../store/wal/valid-snapshots.js'
import { WalError } from '../../store/wal/wal-error.js'
import type { Entry } from '../../wire/raftpb.js'
import { importSource } from '../datadir/etcd-database-file.js'
import { type DataLocation, memberPath, namesIn } from './data-location.js'
import type { Rebuild } from './findings.js'
import { inspectDatabase } from './inspect-backend.js'
import { type IntactWal, WAL_START } from './inspect-wal.js'
import { RESTORE_TERM } from './restore-snapshot.js'

/** A corrupt file before the newest snapshot only means that the WAL does not reach that far. */
function unlessCorrupt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof WalError) return undefined
    throw error
  }
}

/** The entries that bring a backend up to the WAL's snapshot; undefined if there are none such. */
export function findCatchUp(
  { disk, walDir }: DataLocation,
  { id, record, snapshot }: IntactWal,
  position: BackendPosition,
): readonly Entry[] | undefined {
  // Before etcd 3.5, which added the ConfState, the backend's membership was unreliable.
  if (snapshot === undefined || record.confState === undefined) return undefined
  // An empty backend, or that of another member, is no earlier state of this one.
  if (position.index === 0 || !position.membership.members.some((one) => one.id === id))
    return undefined
  const contents = unlessCorrupt(() => readWalAfter({ disk, directory: walDir }, position))
  return contents?.entries.filter(({ index }) => index <= record.index)
}

/** `names` are those in `member/`. */
export async function findRebuild(
  location: DataLocation,
  wal: IntactWal,
  names: readonly string[],
): Promise<Rebuild | undefined> {
  if (wal.hole !== undefined) return undefined
  const pathsOf = (prefix: string): readonly string[] =>
    names.filter((name) => name.startsWith(prefix)).map((name) => memberPath(location, name))
  const [database, paths] = [importSource(location), pathsOf(LIVE)]
  // The database comes first: an offline tool may have given it keys that are in no entry.
  if (paths.length > 0 && (await isContinued(location, wal, database))) return { database, paths }
  if (!hasEveryChange(location)) return undefined
  const snap = memberPath(location, 'snap')
  const snapshots = namesIn(location.disk, snap).length > 0 ? [snap] : []
  return { database: undefined, paths: [...paths, ...pathsOf(IMPORTED_DATABASE), ...snapshots] }
}

/** Whether a database file is intact, and the WAL has every later entry. */
async function isContinued(location: DataLocation, wal: IntactWal, path: string): Promise<boolean> {
  if (wal.isSnapshotLost || location.disk.stat(path) === undefined) return false
  const found = await inspectDatabase(path, { checksPages: true })
  if (found.kind === 'corrupt' || found.position.index > wal.lastIndex) return false
  return (
    found.position.index >= wal.record.index ||
    findCatchUp(location, wal, found.position) !== undefined
  )
}

/** After a restore the WAL lacks changes although it has every entry: the restored keys. */
function hasEveryChange({ disk, walDir }: DataLocation): boolean {
  const files = { disk, directory: walDir, omitsData: true }
  const isComplete = (): boolean =>
    readWalAfter(files, WAL_START)?.isSnapshotFound === true &&
    validSnapshots(files).every(({ term }) => term !== RESTORE_TERM)
  return unlessCorrupt(isComplete) === true
}
