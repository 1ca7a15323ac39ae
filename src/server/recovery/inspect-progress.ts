/** Finds out how far a member had come, from other files than its WAL. */
import { readPosition } from '../../backup/archive-position.js'
import { RECEIVING, stagedIndex } from '../../store/backend/engine-names.js'
import { parseSnapshotName } from '../../store/snapshot/snapshot-name.js'
import { type DataLocation, memberPath } from './data-location.js'
import { type Findings, importsNewDatabase, type Progress } from './findings.js'
import type { BackendDirectories } from './inspect-backend.js'
import { salvageAppliedIndex } from './inspect-leveldb.js'
import { snapshotNames } from './inspect-wal.js'

const ARCHIVE_POSITION = 'archived'

/** The snapshot files of entries after `lastIndex`, newest first. */
export const snapshotsAfter = (location: DataLocation, lastIndex: number): readonly Progress[] =>
  snapshotNames(location)
    .map((name) => ({
      index: parseSnapshotName(name)?.index ?? 0,
      path: memberPath(location, 'snap', name),
    }))
    .filter(({ index }) => index > lastIndex)

/**
 * The last entry that a file proves to have been applied, and therefore to have been in the WAL.
 * `engine` is the name of the backend that was inspected.
 */
export async function findProgress(
  location: DataLocation,
  backends: BackendDirectories,
  found: Pick<Findings, 'backend' | 'names'> & { readonly engine: string | undefined },
): Promise<Progress | undefined> {
  const { backend, engine, names } = found
  // The other files may remain from before a restore.
  if (importsNewDatabase({ dataDir: location.dataDir, backend })) return undefined
  // A received snapshot's file is saved after its backend, but before its WAL record. During a
  // transfer, the file therefore proves nothing about the WAL.
  const wasReceiving = names.some((name) => name === RECEIVING || stagedIndex(name) !== undefined)
  const proofs = wasReceiving ? [] : snapshotsAfter(location, 0).slice(0, 1)
  if (engine !== undefined && (backend.kind !== 'engine' || backend.damage !== undefined)) {
    const files = backends.open(engine)
    try {
      proofs.push({ index: salvageAppliedIndex(files), path: memberPath(location, engine) })
    } finally {
      await files.close()
    }
  }
  // This file survives a restore into the same directory, so it counts only if there is no usable
  // backend.
  if (backend.kind !== 'engine' && names.includes(ARCHIVE_POSITION)) {
    const path = memberPath(location, ARCHIVE_POSITION)
    proofs.push({ index: readPosition(path)?.last ?? 0, path })
  }
  return proofs.sort((a, b) => b.index - a.index)[0]
}
