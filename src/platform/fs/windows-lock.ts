/**
 * File locks on Windows. Node.js can only open a file exclusively, which would also prevent reads
 * and renames. So a lock is an empty file in the user's temporary directory, named after the
 * identity of the locked file. Windows deletes it when it is closed, even if the process is killed.
 */
import { closeSync, constants, fstatSync, openSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { failureKind, systemErrorName } from '../../base/system-error.js'
import type { LockOutcome } from '../../ports/disk.js'

/** Flags of libuv that Node.js passes on, but does not export. */
const UV_FS_O_TEMPORARY = 0x40
const UV_FS_O_EXLOCK = 0x1000_0000
const FLAGS = constants.O_RDWR | constants.O_CREAT | UV_FS_O_TEMPORARY | UV_FS_O_EXLOCK

/** The descriptor of each lock file, by the descriptor of the locked file. */
const locks = new Map<number, number>()

/**
 * Excludes the processes that have the same temporary directory, including this one. The outcome is
 * `unsupported` if that directory is missing, read-only or full. Throws any other system error.
 */
export function lockOnWindows(descriptor: number): LockOutcome {
  if (locks.has(descriptor)) return 'locked'
  try {
    const { dev, ino } = fstatSync(descriptor, { bigint: true })
    // Some network file systems have no file ids.
    if (ino === 0n) return 'unsupported'
    locks.set(descriptor, openSync(join(tmpdir(), `etcd-${dev}-${ino}.lock`), FLAGS))
    return 'locked'
  } catch (error) {
    if (systemErrorName(error) === 'EBUSY') return 'held'
    if (['NOT_FOUND', 'DENIED', 'NO_SPACE'].includes(failureKind(error))) return 'unsupported'
    throw error
  }
}

/** Does nothing if the descriptor has no lock. */
export function unlockOnWindows(descriptor: number): void {
  const lock = locks.get(descriptor)
  locks.delete(descriptor)
  if (lock !== undefined) closeSync(lock)
}
