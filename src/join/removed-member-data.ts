/** Moves the data of a removed member aside, so that it is kept but a new member can start. */
import { dirname } from 'node:path'
import type { Disk } from '../ports/disk.js'
import type { Log } from '../ports/log.js'

/** Number of such directories after which the operator must clean up. */
export const SET_ASIDE_MAX = 10

/** Whether `setAside` created this name in a data directory. */
export const isSetAside = (name: string): boolean => /^member-removed-\d+$/.test(name)

/** Renames a directory to an unused sibling name, and returns the new path. */
function moveAway(disk: Disk, path: string): string {
  for (let number = 1; number <= SET_ASIDE_MAX; number += 1) {
    const target = `${path}-removed-${number}`
    if (disk.stat(target) !== undefined) continue
    disk.rename(path, target)
    disk.syncDirectory(dirname(path))
    return target
  }
  throw new Error(
    `the data of ${SET_ASIDE_MAX} removed members are kept already (${path}-removed-1 and so ` +
      'on): delete the ones that are no longer needed',
  )
}

/** Moves the data of a removed member, and its WAL directory if separate. Nothing is deleted. */
export function setAside(
  disk: Disk,
  { dataDir, walDir }: { readonly dataDir: string; readonly walDir: string },
  log: Log,
  reason = 'this member was removed from the cluster',
): void {
  const member = `${dataDir}/member`
  const isWalApart = !walDir.startsWith(`${member}/`) && disk.stat(walDir) !== undefined
  // The WAL goes first: with a WAL alone, the member would resume under its old id.
  const paths = isWalApart ? [walDir, member] : [member]
  const kept = paths.filter((path) => disk.stat(path)).map((path) => moveAway(disk, path))
  log.warn(`${reason}; its data were set aside`, {
    'data-dir': dataDir,
    kept,
    advice: 'delete these directories when they are no longer needed',
  })
}
