import { join } from 'node:path'
import type { Disk } from '../../ports/disk.js'

/** The name under which `etcdutl` builds a data directory's content until it is complete. */
export const UNFINISHED = 'unfinished'

const REMEDY = 'run that command again, or move the directory away'

/**
 * Returns an error message if an `etcdutl` command did not finish writing the data directory, and
 * otherwise undefined. Without this check, a member would start there with no data.
 */
export function incompleteRestoreProblem(disk: Disk, dataDir: string): string | undefined {
  const member = join(dataDir, 'member')
  const kind = disk.stat(member)?.kind
  if (kind === 'file' || (kind === undefined && disk.stat(join(dataDir, UNFINISHED)))) {
    return (
      `data directory ${dataDir} is incomplete: a restore, export or backup is still running ` +
      `there, or was interrupted: ${REMEDY}`
    )
  }
  if (kind === undefined || !isOnlySnap(disk, member)) return undefined
  return (
    `data directory ${dataDir} has an empty ${join('member', 'snap')} and nothing else, which a ` +
    `restore or export of an earlier version left behind when it was interrupted: ${REMEDY}`
  )
}

/** A normal start writes the format file first, so it never leaves only an empty `snap`. */
function isOnlySnap(disk: Disk, member: string): boolean {
  const [name, ...others] = disk.list(member)
  return name === 'snap' && others.length === 0 && disk.list(join(member, name)).length === 0
}
