/**
 * Detects a restored `member/` that was copied over an older one. With etcd that replaces the
 * backend, `snap/db`. This server's backend has another name, and would stay in use.
 */
import { join } from 'node:path'
import { IMPORTED_DATABASE, LIVE } from '../../store/backend/engine-names.js'
import { snapshotName } from '../../store/snapshot/snapshot-name.js'
import { SPARE_SNAPSHOT } from '../../store/snapshot/spare-snapshot.js'
import { replaySegments, type WalPosition } from '../../store/wal/replay.js'
import { segmentsAmong } from '../../store/wal/segment-name.js'
import { WalError } from '../../store/wal/wal-error.js'
import { type DataLocation, memberPath, namesIn } from './data-location.js'
import type { Findings } from './findings.js'
import { snapshotNames, WAL_START } from './inspect-wal.js'
import { RESTORE_TERM } from './restore-snapshot.js'

/** The file with the history id, which a restore changes. */
export const HISTORY_FILE = 'history'

/** Of the names in `member/`, the paths of the member's data that etcd does not have. */
export const ownDataPaths = (findings: Pick<Findings, 'dataDir' | 'names'>): readonly string[] =>
  findings.names
    .filter((name) =>
      [LIVE, IMPORTED_DATABASE, SPARE_SNAPSHOT, HISTORY_FILE].some((own) => name.startsWith(own)),
    )
    .map((name) => memberPath(findings, name))

/**
 * What remains of the older member; undefined if nothing was copied over it. `snap/db` beside a
 * backend is no proof: a crash just after an import leaves both, and so did early releases.
 */
export function findStalePaths(
  location: DataLocation,
  {
    wal,
    backend,
    names,
    databaseIndex: index,
  }: Pick<Findings, 'databaseIndex' | 'wal' | 'backend' | 'names'>,
): readonly string[] | undefined {
  const { disk, dataDir, walDir } = location
  if (!index || !names.includes(LIVE)) return undefined
  const applied = backend.kind === 'engine' ? backend.position.index : undefined
  if (applied === index && !names.includes(IMPORTED_DATABASE)) return undefined
  const stale = ownDataPaths({ dataDir, names })
  const restored = unusedRestore(location)
  if (restored !== undefined) {
    const walFiles = segmentsAmong(disk.list(walDir)).slice(1)
    const snapshots = snapshotNames(location).filter((name) => name !== snapshotName(restored))
    return [
      ...stale,
      ...walFiles.map(({ name }) => join(walDir, name)),
      ...snapshots.map((name) => memberPath(location, 'snap', name)),
    ]
  }
  if (wal.kind !== 'intact' || backend.kind !== 'engine' || backend.unmigrated !== undefined)
    return undefined
  if (unusedRestore({ ...location, walDir: memberPath(location, 'wal') }) !== undefined) return []
  // Detect the output of an export or a backup, whose WAL continues from the database file but not
  // from the backend.
  const isContinued = index >= wal.record.index && index <= wal.lastIndex
  return isContinued && backend.position.index > wal.lastIndex ? stale : undefined
}

/** The snapshot of a restore, if the first WAL file is as the restore wrote it. */
function unusedRestore({ disk, walDir }: DataLocation): WalPosition | undefined {
  const [first] = segmentsAmong(namesIn(disk, walDir))
  if (first?.sequence !== 0) return undefined
  try {
    const options = { disk, directory: walDir, from: WAL_START, omitsData: true }
    const { contents, records } = replaySegments(options, [first])
    if (contents.hardState?.term !== RESTORE_TERM) return undefined
    return records.find(({ term }) => term === RESTORE_TERM)
  } catch (error) {
    if (error instanceof WalError) return undefined
    throw error
  }
}
