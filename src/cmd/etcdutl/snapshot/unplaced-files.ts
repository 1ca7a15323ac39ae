/** Backup files that belong to no restorable timeline, and may hold newer writes than it does. */
import { rm } from 'node:fs/promises'
import type { BackupReader } from '../../../backup/backup-reader.js'
import { type NamePrefix, type StoreName, storeName } from '../../../backup/file-names.js'
import type { MergedTimeline, Point } from '../../../backup/restorable-ranges.js'
import { openDatabase } from '../backend/open-backend.js'
import { statusOf } from '../backend/status.js'

export interface UnplacedFiles {
  /** Snapshots without a position file, as written with the WAL archive disabled; oldest first. */
  readonly snapshots: readonly StoreName[]
  /** WAL archives without a snapshot. */
  readonly strays: readonly MergedTimeline[]
}

export function snapshotsWithoutPosition(
  { files }: BackupReader,
  only: NamePrefix | undefined,
): readonly StoreName[] {
  const placed = new Set(files.positions.map(({ member, timeMs }) => storeName(member, timeMs)))
  return files.stores.filter(
    ({ member, timeMs }) =>
      !placed.has(storeName(member, timeMs)) && member === (only?.member ?? member),
  )
}

/** Says which of the files is newer than `reached`, if any. `scratch` is a free file path. */
export async function newerUnplacedFile(
  reader: BackupReader,
  { snapshots, strays }: UnplacedFiles,
  reached: Point,
  scratch: string,
): Promise<string | undefined> {
  for (const { logs } of strays) {
    const log = logs.at(-1)
    if (log === undefined) continue
    const newest = (await reader.archived(log))?.entries.at(-1)
    if (newest === undefined) return reader.unusable.get(log.name)
    if (newest.timeMs > reached.timeMs)
      return `${log.name} has newer entries, but no snapshot to replay them onto`
  }
  const snapshot = snapshots.at(-1)
  if (snapshot === undefined || snapshot.timeMs <= reached.timeMs) return undefined
  if (!(await reader.fetch(snapshot.name, scratch))) return reader.unusable.get(snapshot.name)
  const store = await openDatabase(scratch)
  const { revision } = await statusOf(store).finally(store.close)
  await rm(scratch)
  if (revision <= reached.revision) return undefined
  const path = reader.pathOf(snapshot.name)
  return `${path} has revision ${revision} but no WAL position, and is restored only by its name`
}
