/** Data of a member that was removed from its cluster: kept, and out of the way of the next one. */
import { dirname } from 'node:path'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'

/** How many there may be before an operator has to look at them. */
export const SET_ASIDE_MAX = 10

/** Whether a name in a data directory is one that `setAside` gave. */
export const isSetAside = (name: string): boolean => /^member-removed-\d+$/.test(name)

/** Moves a directory to a free name beside it, which it returns. */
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
      'on): delete those that no one needs',
  )
}

/** Moves the data of a removed member, and its log if that is elsewhere. Nothing is deleted. */
export function setAside(
  disk: Disk,
  { dataDir, walDir }: { readonly dataDir: string; readonly walDir: string },
  log: Log,
): void {
  const member = `${dataDir}/member`
  const isWalApart = !walDir.startsWith(`${member}/`) && disk.stat(walDir) !== undefined
  const kept = (isWalApart ? [member, walDir] : [member]).map((path) => moveAway(disk, path))
  log.warn('this member was removed from the cluster; its data were set aside', {
    'data-dir': dataDir,
    kept,
    advice: 'delete them when no one needs them any more',
  })
}
