import { CommandFailure } from '../../../cli/command-failure.js'
import { flockDescriptor } from '../../../platform/fs/file-lock.js'
import { sleep } from '../../../platform/timers.js'
import type { Log } from '../../../ports/log.js'

const RETRY_MS = 250
/** After this time, a message explains the wait. */
const SILENT_MS = 1000
const HINT = 'Stop that etcd first, or work with a snapshot of it.'
/** The default of etcd's etcdutl. */
const LOCK_TIMEOUT_MS = 10_000

/** What commands need to open the files of a member. */
export interface StoreAccess {
  readonly log: Log
  /** How long to wait for etcd's file lock; 0 waits forever. Default: 10 s. */
  readonly lockTimeoutMs?: number
}

interface DatabaseLock {
  readonly path: string
  /** `shared` for readers, `exclusive` for a writer. */
  readonly kind: 'shared' | 'exclusive'
}

/**
 * Takes etcd's lock on a bbolt file, waiting if a running etcd holds it. The lock lasts until the
 * descriptor is closed. Where that is unsupported, it returns without locking and relies on the
 * user to have stopped etcd.
 */
export async function lockDatabase(
  descriptor: number,
  lock: DatabaseLock,
  timeoutMs = LOCK_TIMEOUT_MS,
): Promise<void> {
  const shown = JSON.stringify(lock.path)
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    if (flockDescriptor(descriptor, lock.kind) !== 'held') return
    if (timeoutMs > 0 && waitedMs >= timeoutMs) {
      throw new CommandFailure(
        `failed to open database ${shown}: timeout: a running etcd has locked it. ${HINT}`,
      )
    }
    if (waitedMs === SILENT_MS) {
      process.stderr.write(`waiting for etcd to close and release its lock on ${shown}. ${HINT}\n`)
    }
    await sleep(RETRY_MS)
  }
}
