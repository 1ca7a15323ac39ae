/** The first step of recovery: reads a data directory, and changes nothing. */

import { failureText } from '../../base/failure-text.js'
import { type LogIndex, ZERO_INDEX } from '../../base/ids.js'
import { INSTALLING, LIVE, stagedIndex, stagedName } from '../../store/backend/engine-names.js'
import { parseSnapshotName } from '../../store/snapshot/snapshot-name.js'
import {
  databaseIndex,
  etcdDatabasePath,
  importSource,
  receivedDatabase,
} from '../datadir/etcd-database-file.js'
import { formatProblem } from '../datadir/format-version.js'
import { readRollback } from '../datadir/rollback-marker.js'
import { type DataLocation, isSystemError, memberPath, namesIn } from './data-location.js'
import type { Findings, LateDamage } from './findings.js'
import {
  type BackendDirectories,
  type BackendFindings,
  backendDirectories,
  inspectDatabase,
  inspectEngine,
} from './inspect-backend.js'
import { findProgress, snapshotsAfter } from './inspect-progress.js'
import { findCatchUp, findRebuild } from './inspect-rebuild.js'
import { findStalePaths } from './inspect-restore.js'
import { findExpendable } from './inspect-space.js'
import { inspectWal, snapshotNames } from './inspect-wal.js'
import { RecoveryError } from './recovery-error.js'
import { readRepairs } from './repair-history.js'

export interface InspectOptions {
  readonly damage?: LateDamage | undefined
  /** Earlier findings about a WAL that is open for appending, and need not be read again. */
  readonly known?: Pick<Findings, 'wal' | 'rebuild'> | undefined
}

/**
 * Corrupt and missing files are findings. Rejects with RecoveryError READ_FAILED if the operating
 * system fails to read a file. The caller holds the directory's lock.
 */
export async function inspectDirectory(
  location: DataLocation,
  backends: BackendDirectories = backendDirectories(location),
  options: InspectOptions = {},
): Promise<Findings> {
  try {
    return await inspect(location, backends, options)
  } catch (cause) {
    if (!isSystemError(cause)) throw cause
    const text = 'check the disk and the permissions of that file, then try again'
    const advice = { action: 'check-disk', paths: [], text } as const
    throw new RecoveryError({ code: 'READ_FAILED', problem: failureText(cause), advice }, { cause })
  }
}

async function inspect(
  location: DataLocation,
  backends: BackendDirectories,
  { damage, known }: InspectOptions,
): Promise<Findings> {
  const { disk, dataDir, walDir } = location
  const engines = backends.names()
  const names = [...new Set([...engines, ...namesIn(disk, memberPath(location))])].sort()
  // An operator who moves the backend and the snapshots away wants the whole WAL replayed.
  const usesSpare = engines.length > 0 || disk.stat(importSource(location)) !== undefined
  const wal = known?.wal ?? inspectWal(location, { usesSpare })
  const snapshotIndex = wal.kind === 'intact' ? wal.record.index : ZERO_INDEX
  // A received backend takes the place of the live one once the WAL has its snapshot record.
  const engine = [stagedName(snapshotIndex), INSTALLING, LIVE].find((one) => engines.includes(one))
  // Damage that a running member reported outside a segment cannot be checked again, because
  // LevelDB may have rewritten a corrupt table with a new checksum.
  const backend: BackendFindings =
    damage?.part === 'backend' && damage.segment === undefined
      ? { kind: 'corrupt', problem: damage.problem }
      : await (engine === undefined
          ? inspectImportSource(location, snapshotIndex)
          : inspectEngine(backends, engine, damage?.segment))
  const position = 'position' in backend ? backend.position : undefined
  const isBehind = backend.kind === 'corrupt' || (position?.index ?? 0) < snapshotIndex
  const needsHistory = wal.kind === 'intact' && isBehind
  const catchUp = needsHistory ? position && findCatchUp(location, wal, position) : undefined
  const database = etcdDatabasePath(dataDir)
  const index = disk.stat(database)?.kind === 'file' ? databaseIndex(database) : undefined
  const found = { wal, backend, names, databaseIndex: index }
  const later = wal.kind === 'intact' ? snapshotsAfter(location, wal.lastIndex) : []
  const needsRebuild = needsHistory && !catchUp && known === undefined
  return {
    ...found,
    dataDir,
    walDir,
    repairs: readRepairs(location),
    format: formatProblem(disk, memberPath(location)),
    corruptStaged: await findCorruptStaged(backends, snapshotIndex),
    expendable: await findExpendable(location, backends, backend),
    newestSnapshot: parseSnapshotName(snapshotNames(location)[0] ?? ''),
    laterSnapshots: later.map(({ path }) => path),
    progress: await findProgress(location, backends, { ...found, engine }),
    ...readRollback(location),
    catchUp,
    rebuild: needsRebuild ? await findRebuild(location, wal, names) : known?.rebuild,
    stalePaths: findStalePaths(location, found),
  }
}

async function inspectImportSource(
  location: DataLocation,
  snapshotIndex: LogIndex,
): Promise<BackendFindings> {
  const path = receivedDatabase(location, snapshotIndex) ?? importSource(location)
  return location.disk.stat(path) === undefined ? { kind: 'missing' } : inspectDatabase(path)
}

/**
 * The staged backends that are corrupt. If the leader sent the same snapshot again, the member
 * would install such a backend without verifying it.
 */
async function findCorruptStaged(
  backends: BackendDirectories,
  snapshotIndex: LogIndex,
): Promise<readonly string[]> {
  const corrupt: string[] = []
  for (const name of backends.names()) {
    const index = stagedIndex(name) ?? 0
    if (index <= snapshotIndex) continue
    const found = await inspectEngine(backends, name)
    if (found.kind === 'corrupt' || found.wasCut || found.position.index < index) corrupt.push(name)
  }
  return corrupt
}
