import { join } from 'node:path'
import type { ServerConfig } from '../../config/server-config.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'

/** Limit of subdirectories to inspect. A data directory has few. */
const SUBDIRECTORIES_MAX = 100

/** The subdirectories that contain a member's data, as a misplaced `cp -r` creates them. */
function dataBelow(disk: Disk, dataDir: string): readonly string[] {
  if (disk.stat(dataDir)?.kind !== 'directory') return []
  return disk
    .list(dataDir)
    .slice(0, SUBDIRECTORIES_MAX)
    .map((name) => join(dataDir, name))
    .filter((directory) => holdsData(disk, directory))
}

/** Also false for an unreadable directory, such as the `lost+found` of a new volume. */
function holdsData(disk: Disk, directory: string): boolean {
  try {
    return disk.stat(join(directory, 'member', 'snap'))?.kind === 'directory'
  } catch {
    return false
  }
}

/**
 * Warns if a member starts without data although member data exists one level deeper. Throws
 * instead with `--force-new-cluster`, which needs existing data.
 */
export function checkForMisplacedData(
  disk: Disk,
  { dataDir, walDir, forceNewCluster }: ServerConfig,
  log: Pick<Log, 'warn'>,
): void {
  if ([join(dataDir, 'member'), walDir].some((path) => disk.stat(path) !== undefined)) return
  const found = dataBelow(disk, dataDir)
  if (found.length === 0) return
  const problem = `data directory ${dataDir} has no member data, but ${found.join(', ')} has`
  const remedy = 'point --data-dir at that directory, or move its member subdirectory up'
  if (forceNewCluster) throw new Error(`${problem}: ${remedy}`)
  const advice = `stop this member and move ${join(dataDir, 'member')} away; then ${remedy}`
  log.warn(`${problem}; starting a new member`, { advice })
}
