import {
  close,
  closeSync,
  constants,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  ftruncate,
  ftruncateSync,
  mkdirSync,
  open,
  openSync,
  read,
  readdirSync,
  readFileSync,
  readSync,
  rename,
  renameSync,
  rmSync,
  unlinkSync,
  write,
  writeSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { failureText } from '../../base/failure-text.js'
import { failpoint } from '../../base/fault-injection/failpoints.js'
import { invariant } from '../../base/invariant.js'
import { noSpaceError } from '../../base/no-space.js'
import { failureKind } from '../../base/system-error.js'
import type {
  Disk,
  DiskDone,
  DiskEntry,
  DiskError,
  DiskErrorCode,
  DiskFile,
  DiskReadDone,
  LockOutcome,
  OpenOptions,
} from '../../ports/disk.js'
import { IS_LINUX } from '../operating-system.js'
import { diskUsage } from './disk-usage.js'
import { closeAndUnlock, lockDescriptor } from './file-lock.js'
import { statPath } from './stat-path.js'
import { syncDirectoryAsync, syncDirectorySync } from './sync-directory.js'

const FILE_MODE = 0o600
const DIRECTORY_MODE = 0o700
/** Zeros are written in chunks, so that other writes can run in between. */
const ZEROS_BYTES = 1024 * 1024
let zeros: Uint8Array | undefined

class FileError extends Error implements DiskError {
  override readonly name = 'DiskError'
  readonly code: DiskErrorCode
  readonly path: string

  constructor(operation: string, path: string, cause: unknown) {
    const text = failureText(cause)
    // Node.js appends the operation and path to the reason; do not repeat them.
    const reason = text.replace(/, [a-z]+( '.*')?$/s, '')
    super(`${operation} ${path}: ${reason}`, { cause })
    this.code = failureKind(cause)
    this.path = path
  }
}

/** The system's error for a full disk. */
const noSpace = (): Error => noSpaceError('ENOSPC: no space left on device, write')

function attempt<Result>(operation: string, path: string, work: () => Result): Result {
  try {
    return work()
  } catch (error) {
    throw new FileError(operation, path, error)
  }
}

/** Makes what was written to a descriptor durable, in the way of `fdatasync`. */
type SyncDescriptor = (
  descriptor: number,
  done: (error: NodeJS.ErrnoException | null) => void,
) => void

interface OpenFile {
  readonly path: string
  /** Undefined if the first write opens the file, with `flags`. */
  readonly descriptor: number | undefined
  readonly flags: number
  readonly bytes: number
  /** Runs after each write; undefined where the write itself is durable, or need not be. */
  readonly syncWrite: SyncDescriptor | undefined
}

class NodeDiskFile implements DiskFile {
  readonly path: string
  readonly #flags: number
  #opened: number | undefined
  readonly #syncWrite: SyncDescriptor | undefined
  #bytes: number

  constructor({ path, descriptor, flags, bytes, syncWrite }: OpenFile) {
    this.path = path
    this.#flags = flags
    this.#opened = descriptor
    this.#syncWrite = syncWrite
    this.#bytes = bytes
  }

  get bytes(): number {
    return this.#bytes
  }

  get #descriptor(): number {
    invariant(this.#opened !== undefined, 'a lazy file is written before it is used otherwise')
    return this.#opened
  }

  write(bytes: Uint8Array, offset: number, done: DiskDone): void {
    if (this.#opened === undefined) {
      open(this.path, this.#flags, FILE_MODE, (error, descriptor) => {
        if (error !== null) done(new FileError('open', this.path, error))
        else {
          this.#opened = descriptor
          this.write(bytes, offset, done)
        }
      })
      return
    }
    if (failpoint('diskNoSpace')) {
      setImmediate(() => done(new FileError('write', this.path, noSpace())))
      return
    }
    write(this.#descriptor, bytes, 0, bytes.length, offset, (error, written) => {
      if (error !== null) {
        done(new FileError('write', this.path, error))
        return
      }
      this.#bytes = Math.max(this.#bytes, offset + written)
      if (written === bytes.length) this.#finish(done)
      else if (written === 0) done(new FileError('write', this.path, 'nothing was written'))
      else this.write(bytes.subarray(written), offset + written, done)
    })
  }

  #finish(done: DiskDone): void {
    if (this.#syncWrite === undefined) {
      done(undefined)
      return
    }
    this.#syncWrite(this.#descriptor, (error) =>
      done(error === null ? undefined : new FileError('fdatasync', this.path, error)),
    )
  }

  writeSync(bytes: Uint8Array, offset: number): void {
    attempt('write', this.path, () => {
      if (failpoint('diskNoSpace')) throw noSpace()
      for (let at = 0; at < bytes.length; ) {
        const written = writeSync(this.#descriptor, bytes, at, bytes.length - at, offset + at)
        if (written === 0) throw new Error('nothing was written')
        at += written
      }
      if (this.#syncWrite !== undefined) fdatasyncSync(this.#descriptor)
    })
    this.#bytes = Math.max(this.#bytes, offset + bytes.length)
  }

  fillZeros(start: number, end: number, done: DiskDone): void {
    zeros ??= new Uint8Array(ZEROS_BYTES)
    const bytes = Math.min(ZEROS_BYTES, end - start)
    this.write(zeros.subarray(0, bytes), start, (error) => {
      if (error !== undefined || start + bytes >= end) done(error)
      else this.fillZeros(start + bytes, end, done)
    })
  }

  truncate(bytes: number): void {
    attempt('truncate', this.path, () => ftruncateSync(this.#descriptor, bytes))
    this.#bytes = bytes
  }

  truncateAsync(bytes: number, done: DiskDone): void {
    ftruncate(this.#descriptor, bytes, (error) => {
      if (error === null) this.#bytes = bytes
      done(error === null ? undefined : new FileError('truncate', this.path, error))
    })
  }

  sync(): void {
    attempt('fdatasync', this.path, () => fdatasyncSync(this.#descriptor))
  }

  tryLock(): LockOutcome {
    return attempt('lock', this.path, () => lockDescriptor(this.#descriptor))
  }

  close(): void {
    if (this.#opened !== undefined)
      attempt('close', this.path, () => closeAndUnlock(this.#descriptor))
  }
}

/**
 * The real file system, through node:fs. `syncWrite` runs after each write to a durable file, on
 * systems where O_DSYNC is missing or leaves the data in the drive's cache.
 */
export const createNodeDisk = (syncWrite: SyncDescriptor | undefined): Disk => ({
  stat(path: string): DiskEntry | undefined {
    const found = attempt('stat', path, () => statPath(path))
    if (found === undefined) return undefined
    return { kind: found.isDirectory() ? 'directory' : 'file', bytes: found.size }
  },

  usage: diskUsage,

  list(directory: string): readonly string[] {
    return attempt('readdir', directory, () => readdirSync(directory)).sort()
  },

  makeDirectory(path: string): void {
    attempt('mkdir', path, () => {
      // A recursive mkdir never returns if the parent allows no new directories, as in /proc.
      const hasParent = statPath(dirname(path)) !== undefined
      if (statPath(path)?.isDirectory() === true) return
      mkdirSync(path, { recursive: !hasParent, mode: DIRECTORY_MODE })
    })
  },

  rename(from: string, to: string): void {
    attempt('rename', from, () => renameSync(from, to))
  },

  renameAsync(from: string, to: string, done: DiskDone): void {
    rename(from, to, (error) =>
      done(error === null ? undefined : new FileError('rename', from, error)),
    )
  },

  remove(path: string): void {
    attempt('unlink', path, () => unlinkSync(path))
  },

  discard(path: string): void {
    this.remove(path)
  },

  removeTree(path: string): void {
    attempt('rm', path, () => rmSync(path, { recursive: true, force: true }))
  },

  syncDirectory(path: string): void {
    attempt('fsync', path, () => syncDirectorySync(path))
  },

  syncDirectoryAsync(path: string, done: DiskDone): void {
    syncDirectoryAsync(path, (error) =>
      done(error === null ? undefined : new FileError('fsync', path, error)),
    )
  },

  read(path: string): Uint8Array {
    const { buffer, byteOffset, length } = attempt('read', path, () => readFileSync(path))
    return new Uint8Array(buffer, byteOffset, length)
  },

  readInto(path: string, offset: number, target: Uint8Array): number {
    return attempt('read', path, () => {
      const descriptor = openSync(path, 'r')
      try {
        let at = 0
        for (let read = -1; read !== 0 && at < target.length; at += read) {
          read = readSync(descriptor, target, at, target.length - at, offset + at)
        }
        return at
      } finally {
        closeSync(descriptor)
      }
    })
  },

  readIntoAsync(path: string, offset: number, target: Uint8Array, done: DiskReadDone): void {
    open(path, 'r', (unopened, descriptor) => {
      const readFrom = (at: number): void =>
        read(descriptor, target, at, target.length - at, offset + at, (error, count) => {
          if (error === null && count > 0 && at + count < target.length) readFrom(at + count)
          else if (error === null) close(descriptor, () => done(undefined, at + count))
          else close(descriptor, () => done(new FileError('read', path, error), 0))
        })
      if (unopened === null) readFrom(0)
      else done(new FileError('read', path, unopened), 0)
    })
  },

  open(path: string, { create, isDurable, isLazy = false }: OpenOptions): DiskFile {
    const { O_RDWR, O_CREAT, O_TRUNC, O_DSYNC = 0 } = constants
    const flags = O_RDWR | (create ? O_CREAT | O_TRUNC : 0) | (isDurable ? O_DSYNC : 0)
    const descriptor =
      create && isLazy ? undefined : attempt('open', path, () => openSync(path, flags, FILE_MODE))
    return new NodeDiskFile({
      path,
      descriptor,
      flags,
      bytes: descriptor === undefined ? 0 : fstatSync(descriptor).size,
      syncWrite: isDurable ? syncWrite : undefined,
    })
  },
})

/**
 * Only Linux is trusted with O_DSYNC alone. Node.js implements fdatasync with F_FULLFSYNC on macOS
 * and FlushFileBuffers on Windows, which both flush the drive's cache.
 */
export const nodeDisk: Disk = createNodeDisk(IS_LINUX ? undefined : fdatasync)
