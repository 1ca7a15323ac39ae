import { spawnSync } from 'node:child_process'
import { sleep } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import { CommandFailure } from '../command-line/command-failure.js'

/** Exit code of `flock`, of util-linux and of BusyBox, when another program has the lock. */
const HELD_STATUS = 1
const RETRY_MS = 250
/** After this time a message says what this waits for. */
const SILENT_MS = 1000
const CURE = 'Stop that etcd first, or work with a snapshot of it.'
/** As etcd's tool has it. */
const LOCK_TIMEOUT_MS = 10_000

/** What commands need to open the files of a member. */
export interface StoreAccess {
  readonly log: Log
  /** How long to wait for an etcd that has locked its file; 0 = for ever. Default: 10 s. */
  readonly lockTimeoutMs?: number
}

export interface DatabaseLock {
  readonly path: string
  /** `shared` for readers, `exclusive` for a writer. */
  readonly kind: 'shared' | 'exclusive'
}

/**
 * Takes etcd's lock of a database file, and waits for a running etcd that has it. It is held until
 * the descriptor is closed. Where the machine has no `flock`, there is no lock to be had, and the
 * caller goes on: the user said that the file is not in use.
 */
export async function lockDatabase(
  descriptor: number,
  lock: DatabaseLock,
  timeoutMs = LOCK_TIMEOUT_MS,
): Promise<void> {
  const shown = JSON.stringify(lock.path)
  const flag = lock.kind === 'shared' ? '-s' : '-x'
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    const stdio = ['ignore', 'ignore', 'ignore', descriptor] as const
    const { status } = spawnSync('flock', [flag, '-n', '3'], { stdio: [...stdio] })
    if (status !== HELD_STATUS) return
    if (timeoutMs > 0 && waitedMs >= timeoutMs) {
      throw new CommandFailure(
        `failed to open database ${shown}: timeout: a running etcd has locked it. ${CURE}`,
      )
    }
    if (waitedMs === SILENT_MS) {
      process.stderr.write(`waiting for etcd to close and release its lock on ${shown}. ${CURE}\n`)
    }
    await sleep(RETRY_MS)
  }
}
