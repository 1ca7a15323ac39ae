import type { Log } from '../ports/log.js'

/** Whether a DiskError was caused by the descriptor limit of the process or of the system. */
function isOutOfDescriptors(error: unknown): error is Error {
  if (!(error instanceof Error)) return false
  const code = (error.cause as { readonly code?: unknown } | undefined)?.code
  return code === 'EMFILE' || code === 'ENFILE'
}

/**
 * Runs a periodic purge of old files. Listing or syncing a directory needs a file descriptor. If
 * none is free, the files can wait for the next purge. Any other error is rethrown.
 */
export function tryPurge(log: Pick<Log, 'warn'>, purge: () => void): void {
  try {
    purge()
  } catch (error) {
    if (!isOutOfDescriptors(error)) throw error
    log.warn('failed to purge old files; retrying later', { error: error.message })
  }
}
