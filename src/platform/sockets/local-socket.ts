/** The sockets of `unix://` URLs. On Windows, Node.js has named pipes instead of socket files. */
import { chmodSync, unlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { DaemonError } from '../../base/errors.js'
import { IS_WINDOWS } from '../operating-system.js'

const PIPES = '//./pipe/'

/** A temporary directory in which the paths of sockets are short enough, and valid in a URL. */
export const socketTmpdir = (): string =>
  IS_WINDOWS || /^\/[\w./-]{1,60}$/.test(tmpdir()) ? tmpdir() : '/tmp'

/** The path for a socket that belongs to a directory with a unique name. */
export const socketPathIn = (directory: string, name: string): string =>
  IS_WINDOWS ? `${PIPES}${basename(directory)}-${name}` : join(directory, name)

/**
 * Call before listening. A socket file left by a killed process would make that fail. As in etcd, a
 * socket that is in use is replaced too.
 */
export function prepareSocketPath(path: string): void {
  if (IS_WINDOWS) {
    if (path.startsWith(PIPES)) return
    throw new Error(
      `listen unix ${path}: Node.js has no Unix sockets on Windows: use an http or https URL`,
    )
  }
  try {
    unlinkSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw DaemonError.from(error)
  }
}

/** Lets only the owner write to a listening socket. That is the default for a named pipe. */
export function restrictToOwner(path: string): void {
  if (!IS_WINDOWS) chmodSync(path, 0o600)
}
