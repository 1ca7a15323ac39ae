/**
 * Interface to the file system: node:fs in production, and in tests a simulated disk that can lose
 * power. Types only; the contract is test/suites/contract/disk.contract.ts.
 *
 * Metadata operations are synchronous and throw DiskError. They block on a hung disk, so a
 * running member uses `discard`, `isLazy` and the `Async` variants. Callbacks are called once and
 * never synchronously.
 *
 * Durability: a completed write to a file opened with `isDurable` survives a power loss, including
 * the file's length. Creating, renaming or removing a file is durable only after `syncDirectory` on
 * its directory. Nothing else is guaranteed.
 */
import type { FailureKind } from '../base/system-error.js'

/** The failures that callers can act on. Everything else is `IO`. */
export type DiskErrorCode = FailureKind

/** A file operation failed. The message names the operation and the path. */
export interface DiskError extends Error {
  readonly name: 'DiskError'
  readonly code: DiskErrorCode
  readonly path: string
}

/** Completion callback of a write. The error is undefined on success. */
export type DiskDone = (error: DiskError | undefined) => void

/** Completion callback of a read of `count` bytes. */
export type DiskReadDone = (error: DiskError | undefined, count: number) => void

export interface DiskEntry {
  readonly kind: 'file' | 'directory'
  /** Length of a file; unspecified for a directory. */
  readonly bytes: number
}

/** The space of a file system. Both sizes are infinite if it does not report them. */
export interface DiskUsage {
  /** An estimate of what this process may still write. It does not know of disk quotas. */
  readonly freeBytes: number
  readonly totalBytes: number
  /** Too few files can be created, so `freeBytes` is 0. */
  readonly isOutOfInodes?: boolean
}

/**
 * `held`: another process, or another open file of this process, has the lock. `unsupported`: this
 * system cannot lock files; the caller logs that and continues.
 */
export type LockOutcome = 'locked' | 'held' | 'unsupported'

export interface OpenOptions {
  /** Creates the file, or empties it when it exists (mode 0600). Without it the file must exist. */
  readonly create: boolean
  /**
   * Whether each write is on stable storage when it completes; false leaves that to the operating
   * system.
   */
  readonly isDurable: boolean
  /**
   * With `create`: the file may be created only by its first `write`, off the main thread. Until a
   * write has succeeded, only one `write` at a time and `close` may be called.
   */
  readonly isLazy?: boolean
}

/** An open file. Writes and fills in flight must not overlap. */
export interface DiskFile {
  /** The path at the time of opening. A rename does not change it. */
  readonly path: string
  /** Current length, excluding writes in flight. */
  readonly bytes: number
  /**
   * Writes all of `bytes` at `offset`; they must not change until `done`. A gap before `offset`
   * reads as zeros.
   */
  write(bytes: Uint8Array, offset: number, done: DiskDone): void
  /** The same, blocking the thread; throws DiskError. */
  writeSync(bytes: Uint8Array, offset: number): void
  /** Writes real zeros from `start` (inclusive) to `end` (exclusive), in several writes. */
  fillZeros(start: number, end: number, done: DiskDone): void
  /** Truncates the file, or extends it with zeros. Durable after the next `sync`. */
  truncate(bytes: number): void
  /** The same, off the main thread. */
  truncateAsync(bytes: number, done: DiskDone): void
  /** Makes everything in the file durable. */
  sync(): void
  /** Takes an exclusive lock without waiting. `close` or process exit releases it. */
  tryLock(): LockOutcome
  /** No operation may be in flight, and none may follow. */
  close(): void
}

export interface Disk {
  /** What is at `path`; undefined when there is nothing. */
  stat(path: string): DiskEntry | undefined
  /** The space of the file system that has `path`. Never throws. */
  usage(path: string): DiskUsage
  /** Names in a directory, in order of their UTF-16 units. */
  list(directory: string): readonly string[]
  /** Creates a directory with its missing parents (mode 0700); succeeds when it exists. */
  makeDirectory(path: string): void
  /** Replaces `to` if it is a closed file. On Windows, a directory must have no open file. */
  rename(from: string, to: string): void
  /** The same, off the main thread. */
  renameAsync(from: string, to: string, done: DiskDone): void
  /** Removes a file. */
  remove(path: string): void
  /**
   * Removes an obsolete file whose name is never used again. It is no longer listed, but may be
   * unlinked in the background, in the order of the calls, and may be back after a crash.
   */
  discard(path: string): void
  /** Removes a directory with all it holds; succeeds when it does not exist. */
  removeTree(path: string): void
  /** Makes the directory's names durable: what was created, renamed or removed in it. */
  syncDirectory(path: string): void
  /** The same, off the main thread. */
  syncDirectoryAsync(path: string, done: DiskDone): void
  /** Reads a whole file into a plain Uint8Array that the caller owns. */
  read(path: string): Uint8Array
  /**
   * Fills `target` from file offset `offset`. Returns the bytes read, fewer only at end of file.
   */
  readInto(path: string, offset: number, target: Uint8Array): number
  /** The same, off the main thread. `count` is 0 after an error. */
  readIntoAsync(path: string, offset: number, target: Uint8Array, done: DiskReadDone): void
  open(path: string, options: OpenOptions): DiskFile
}
