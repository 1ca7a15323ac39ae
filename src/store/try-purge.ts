import { failureText } from '../base/failure-text.js'
import { failureKind } from '../base/system-error.js'
import type { Log } from '../ports/log.js'

/**
 * Runs a periodic purge of old files. Listing or syncing a directory needs a file descriptor. If
 * none is free, the files can wait for the next purge. Any other error is rethrown.
 */
export function tryPurge(log: Pick<Log, 'warn'>, purge: () => void): void {
  try {
    purge()
  } catch (error) {
    if (failureKind(error) !== 'NO_DESCRIPTORS') throw error
    log.warn('failed to purge old files; retrying later', { error: failureText(error) })
  }
}
