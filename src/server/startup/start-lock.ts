import { existsSync, realpathSync, rmdirSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { isWalApart } from '../../join/removed-member-data.js'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { DiskFile } from '../../ports/disk.js'
import { START_LOCK_NAME } from '../datadir/data-directory.js'
import type { DataLocation } from '../recovery/data-location.js'
import { hasWal } from '../recovery/inspect-wal.js'
import { inUse } from '../recovery/lock-directory.js'

/**
 * Keeps other starting members out until this one has locked its WAL, which a first start has yet
 * to create. The lock is a temporary file in the data directory, and one in a separate WAL
 * directory that has no WAL. The methods throw RecoveryError IN_USE. Call `release` in any case.
 */
export class StartLock {
  readonly #location: DataLocation
  /** By the real path of the directory: the WAL directory may be the data directory. */
  readonly #files = new Map<string, DiskFile>()
  #isWalDirCreated = false

  constructor(location: DataLocation) {
    this.#location = location
  }

  /** Locks the directories that exist. */
  acquire(): void {
    const { dataDir, walDir } = this.#location
    this.#lock(dataDir)
    if (isWalApart(this.#location) && !hasWal(nodeDisk, walDir)) this.#lock(walDir)
  }

  /** Call this before a WAL is created: a separate WAL directory must exist to be locked. */
  acquireForNewWal(): void {
    const { walDir } = this.#location
    if (!isWalApart(this.#location)) return
    this.#isWalDirCreated = nodeDisk.stat(walDir) === undefined
    makeDurableDirectory(nodeDisk, walDir)
    this.#lock(walDir)
  }

  /** Also removes the WAL directory, if this lock created it and it is still empty. */
  release(): void {
    for (const file of this.#files.values()) {
      attempt(() => unlinkSync(file.path))
      file.close()
    }
    if (this.#isWalDirCreated) attempt(() => rmdirSync(this.#location.walDir))
  }

  #lock(directory: string): void {
    const real = attempt(() => realpathSync(directory))
    if (real === undefined || this.#files.has(real)) return
    const path = join(directory, START_LOCK_NAME)
    // A later step reports a full or read-only disk, or waits for free space.
    const file = attempt(() => nodeDisk.open(path, { create: true, isDurable: false }))
    if (file === undefined) return
    try {
      // The previous holder may have removed the file since it was opened.
      if (file.tryLock() === 'held' || nodeDisk.stat(path) === undefined)
        throw inUse(directory, path)
    } catch (error) {
      file.close()
      throw error
    }
    this.#files.set(real, file)
  }
}

/**
 * Removes the lock files of an interrupted start, and a WAL directory that held nothing else.
 * Throws RecoveryError IN_USE if that start is still running.
 */
export function removeAbandonedStartLocks(location: DataLocation): void {
  const { dataDir, walDir } = location
  const hasLockFile = (directory: string): boolean => existsSync(join(directory, START_LOCK_NAME))
  const isWalDirLocked = isWalApart(location) && hasLockFile(walDir)
  if (!isWalDirLocked && !hasLockFile(dataDir)) return
  const lock = new StartLock(location)
  try {
    lock.acquire()
  } finally {
    lock.release()
  }
  if (isWalDirLocked) attempt(() => rmdirSync(walDir))
}

function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work()
  } catch {
    return undefined
  }
}
