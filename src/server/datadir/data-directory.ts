import { closeSync, openSync, rmdirSync, rmSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { isError } from '../../base/any-realm.js'
import { failureText } from '../../base/failure-text.js'
import { isNoSpace } from '../../base/no-space.js'
import { systemReason } from '../../base/system-error.js'
import { isSetAside } from '../../join/removed-member-data.js'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { ownerHint } from '../../platform/fs/owner-hint.js'
import { statPath } from '../../platform/fs/stat-path.js'
import { IS_WINDOWS } from '../../platform/operating-system.js'
import type { Disk } from '../../ports/disk.js'
import type { Log } from '../../ports/log.js'
import { STORE_FORMAT_NAME } from './format-version.js'
import { incompleteRestoreProblem } from './incomplete-restore.js'

/** The lock file of a member that is starting. It remains if that member is killed. */
export const START_LOCK_NAME = 'start-lock.tmp'

/** The data directory path cannot be listed. */
export class UnlistableDirectoryError extends Error {
  override readonly name = 'UnlistableDirectoryError'
}

/** Whose data a data directory holds. */
export type DataDirectoryKind = 'empty' | 'member' | 'proxy'

/** The names in a directory; empty if it does not exist. */
function listDirectory(disk: Disk, path: string): readonly string[] {
  try {
    if (disk.stat(path)?.kind !== 'file') return disk.list(path)
  } catch (error) {
    const cause = isError(error) ? (error.cause as NodeJS.ErrnoException) : undefined
    if (cause?.code === 'ENOENT') return []
    const reason = systemReason(cause)
    if (reason === undefined) throw error
    throw new UnlistableDirectoryError(`open ${path}: ${reason}${ownerHint(path, cause?.code)}`)
  }
  throw new UnlistableDirectoryError(`readdirent ${path}: not a directory`)
}

/** The top-level names in data directories of etcd 0.4 and 2.0, and how to migrate each. */
const OLD_LAYOUTS = [
  {
    version: '2.0',
    names: ['snap', 'wal'],
    remedy: 'start etcd 2.3 on it once, or move snap and wal into a new subdirectory named member',
  },
  {
    version: '0.4',
    names: ['conf', 'log', 'snapshot'],
    remedy: 'migrate it with etcd-migrate of etcd 2.0, then start etcd 2.3 on it once',
  },
] as const

/**
 * Identifies a data directory by its content, which takes precedence over the flags. Throws if it
 * holds both member and proxy data, or data of an etcd so old that a new member would be created
 * next to it.
 */
export function identifyDataDirectory(disk: Disk, path: string, log: Log): DataDirectoryKind {
  const names = listDirectory(disk, path)
  const problem = incompleteRestoreProblem(disk, path)
  if (problem !== undefined) throw new Error(problem)
  for (const name of names) {
    if (!['member', 'proxy', START_LOCK_NAME].includes(name) && !isSetAside(name)) {
      const fields = { filename: name, 'data-dir': path }
      log.warn('found invalid file under data directory', fields)
    }
  }
  const isMember = names.includes('member')
  const isProxy = names.includes('proxy')
  if (isMember && isProxy)
    throw new Error('invalid datadir; both member and proxy directories exist')
  if (!isMember && !isProxy) {
    const old = OLD_LAYOUTS.find((layout) => layout.names.every((name) => names.includes(name)))
    if (old === undefined) return 'empty'
    throw new Error(
      `data directory ${path} has the layout of etcd ${old.version} ` +
        `(${old.names.join(', ')}), which cannot be imported: ${old.remedy}`,
    )
  }
  const kind = isMember ? 'member' : 'proxy'
  log.info('server has been already initialized', { 'data-dir': path, 'dir-type': kind })
  return kind
}

const PRIVATE_MODE = 0o700
const PERMISSIONS = 0o777

function accessError(operation: string, path: string, cause: unknown): Error {
  const reason = systemReason(cause) ?? failureText(cause)
  return new Error(`cannot access data directory: ${operation} ${path}: ${reason}`, { cause })
}

/** Formats permission bits as `ls` does, without the file type. */
function modeText(mode: number): string {
  const letters = 'rwxrwxrwx'
  return [...letters].map((letter, at) => ((mode >> (8 - at)) & 1 ? letter : '-')).join('')
}

/**
 * Creates the data directory if necessary and checks that it is writable. Throws with etcd's
 * message if it is not. Warns if its mode is not 0700, except on Windows, which has no modes.
 */
export function touchDataDirectory(path: string, log: Log): void {
  const found = statPath(path)
  if (found === undefined) {
    try {
      makeDurableDirectory(nodeDisk, path)
    } catch (error) {
      const { cause, path: where = path } = error as Error & { readonly path?: string }
      throw accessError('mkdir', where, cause)
    }
  } else if (!IS_WINDOWS && (found.mode & PERMISSIONS) !== PRIVATE_MODE) {
    const error =
      `directory ${JSON.stringify(path)} exist, but the permission is ` +
      `"d${modeText(found.mode)}". The recommended permission is "-rwx------" to prevent ` +
      'possible unprivileged access to the data'
    log.warn('check file permission', { error })
  }
  const probe = join(path, '.touch')
  try {
    closeSync(openSync(probe, 'w', 0o600))
    unlinkSync(probe)
  } catch (error) {
    // The start waits for free space later.
    if (!isNoSpace(error)) throw accessError('open', probe, error)
  }
}

/**
 * Removes the directories of a member that never started, so that a proxy can use the data
 * directory. Throws if they contain data.
 */
export function removeEmptyMemberDirectory(path: string): void {
  rmSync(join(path, 'member', STORE_FORMAT_NAME), { force: true })
  for (const directory of [join('member', 'snap'), 'member']) rmdirSync(join(path, directory))
}
