/** Makes the names in a directory durable. The functions fail with system errors. */
import { closeSync, constants, fsync, fsyncSync, open, openSync } from 'node:fs'
import { promisify } from 'node:util'
import { systemErrorName } from '../../base/system-error.js'
import { IS_WINDOWS } from '../operating-system.js'

/**
 * Windows flushes only a directory that is open for writing. Other systems forbid opening a
 * directory for writing.
 */
const FLAGS = IS_WINDOWS ? constants.O_RDWR : constants.O_RDONLY | constants.O_DIRECTORY

/**
 * Windows cannot flush a directory on a network share, or one such as `C:\`, in which a user may
 * only create subdirectories. The names are then left to the file system's journal.
 */
const isUnsupported = (error: unknown): boolean =>
  IS_WINDOWS && ['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP'].includes(systemErrorName(error) ?? '')

/** Blocks the thread. */
export function syncDirectorySync(path: string): void {
  let descriptor: number | undefined
  try {
    descriptor = openSync(path, FLAGS)
    fsyncSync(descriptor)
  } catch (error) {
    if (!isUnsupported(error)) throw error
  } finally {
    if (descriptor !== undefined) closeSync(descriptor)
  }
}

/** Runs in the thread pool. */
export function syncDirectoryAsync(path: string, done: (error: Error | null) => void): void {
  const finish = (error: Error | null): void => done(isUnsupported(error) ? null : error)
  open(path, FLAGS, (openError, descriptor) => {
    if (openError !== null) {
      finish(openError)
      return
    }
    fsync(descriptor, (error) => {
      closeSync(descriptor)
      finish(error)
    })
  })
}

/** `syncDirectoryAsync` with a promise. */
export const syncDirectory: (path: string) => Promise<void> = promisify(syncDirectoryAsync)
