/** Moves the data of a removed member aside, so that it is kept but a new member can start. */
import { join, resolve, sep } from 'node:path'
import type { Disk } from '../ports/disk.js'
import type { Log } from '../ports/log.js'

/** Number of such directories after which the operator must clean up. */
export const SET_ASIDE_MAX = 10

/** Whether `setAside` created this name in a data directory. */
export const isSetAside = (name: string): boolean => /^member-removed-\d+$/.test(name)

type Directories = Readonly<{ dataDir: string; walDir: string }>

/** Whether the WAL directory is outside `member/`, and so may be on another disk. */
export const isWalApart = ({ dataDir, walDir }: Directories): boolean =>
  !resolve(walDir).startsWith(resolve(dataDir, 'member') + sep)

/** The first of `<prefix>-1`, `<prefix>-2` and so on that does not exist. */
function unusedPath(disk: Disk, prefix: string): string {
  for (let number = 1; number <= SET_ASIDE_MAX; number += 1) {
    if (disk.stat(`${prefix}-${number}`) === undefined) return `${prefix}-${number}`
  }
  throw new Error(
    `the data of ${SET_ASIDE_MAX} removed members are kept already (${prefix}-1 and so ` +
      'on): delete the ones that are no longer needed',
  )
}

/**
 * Moves the WAL files into a subdirectory, which it returns. The directory itself stays: it may be
 * a mount point or a symbolic link, and its parent may be read-only.
 */
function moveWalFiles(disk: Disk, walDir: string): string | undefined {
  const all = disk.stat(walDir)?.kind === 'directory' ? disk.list(walDir) : []
  const names = all.filter((name) => /\.wal(\.|$)/.test(name))
  if (names.length === 0) return undefined
  const target = unusedPath(disk, join(walDir, 'removed'))
  disk.makeDirectory(target)
  disk.syncDirectory(walDir)
  // Oldest first: after a crash, a WAL without its newest file would have forgotten a vote.
  for (const name of names) {
    disk.rename(join(walDir, name), join(target, name))
    disk.syncDirectory(target)
    disk.syncDirectory(walDir)
  }
  return target
}

/** Moves the data of a removed member, and its WAL if that is separate. Nothing is deleted. */
export function setAside(
  disk: Disk,
  directories: Directories,
  log: Log,
  reason = 'this member was removed from the cluster',
): void {
  const { dataDir, walDir } = directories
  const member = join(dataDir, 'member')
  const keptMember = disk.stat(member) && unusedPath(disk, `${member}-removed`)
  // The WAL goes first: with a WAL alone, the member would resume under its old id.
  const keptWal = isWalApart(directories) ? moveWalFiles(disk, walDir) : undefined
  if (keptMember !== undefined) {
    disk.rename(member, keptMember)
    disk.syncDirectory(dataDir)
  }
  log.warn(`${reason}; its data were set aside`, {
    'data-dir': dataDir,
    kept: [keptWal, keptMember].filter((path) => path !== undefined),
    advice: 'delete these directories when they are no longer needed',
  })
}
