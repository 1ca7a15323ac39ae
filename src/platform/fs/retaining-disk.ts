import { rm } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import type {
  Disk,
  DiskDone,
  DiskEntry,
  DiskFile,
  DiskReadDone,
  DiskUsage,
  OpenOptions,
} from '../../ports/disk.js'
import { promisedVoid } from '../../store/backend/promised.js'
import type { RetentionPolicy } from './retention-policy.js'

/** An empty file still takes a directory entry and an inode. */
const FILE_BYTES_MIN = 4096
/** Temporary files of the WAL and of snapshots; the next start removes those that are left. */
const TEMPORARY = /^tmp\.|\.tmp$/

/**
 * The disk of the WAL or of the snapshot files: while a copy may be in progress, no name disappears
 * from it. A removed file is hidden from `list` and `stat` and unlinked later. A temporary file
 * that gets its final name leaves an empty file behind.
 *
 * After a crash the retained files are there again, and the next purge removes them.
 */
export class RetainingDisk implements Disk {
  readonly #disk: Disk
  readonly #policy: Pick<RetentionPolicy, 'shouldRetain'>
  /** Sizes by path, in order of removal: WAL segments must be deleted oldest first. */
  readonly #retained = new Map<string, number>()
  /** Files from `discard` that are not unlinked yet, whether they are retained or not. */
  readonly #discarded = new Set<string>()
  /** Discarded files that were released, oldest first. */
  readonly #unlinkQueue: string[] = []
  #unlinking: Promise<void> | undefined
  readonly #onUnlinkFailed: (error: unknown) => void

  constructor(
    disk: Disk,
    policy: Pick<RetentionPolicy, 'shouldRetain'>,
    onUnlinkFailed: (error: unknown) => void = () => undefined,
  ) {
    this.#onUnlinkFailed = onUnlinkFailed
    this.#disk = disk
    this.#policy = policy
  }

  stat(path: string): DiskEntry | undefined {
    return this.#isHidden(path) ? undefined : this.#disk.stat(path)
  }

  usage(path: string): DiskUsage {
    return this.#disk.usage(path)
  }

  list(directory: string): readonly string[] {
    return this.#disk.list(directory).filter((name) => !this.#isHidden(`${directory}/${name}`))
  }

  rename(from: string, to: string): void {
    this.#disk.rename(from, to)
    this.#retained.delete(to)
  }

  renameAsync(from: string, to: string, done: DiskDone): void {
    const isKept = TEMPORARY.test(basename(from)) && this.#policy.shouldRetain(this.#bytes())
    this.#retained.delete(to)
    this.#disk.renameAsync(from, to, (failure) => {
      if (failure === undefined && isKept) this.#leaveEmptyFile(from, () => done(undefined))
      else done(failure)
    })
  }

  /** Ignores errors: the rename has succeeded, and only a copy depends on the empty file. */
  #leaveEmptyFile(path: string, done: () => void): void {
    const file = this.#disk.open(path, { create: true, isDurable: false, isLazy: true })
    file.write(new Uint8Array(0), 0, (failure) => {
      try {
        file.close()
      } catch {
        // Nothing was written.
      }
      if (failure === undefined) this.#retained.set(path, FILE_BYTES_MIN)
      done()
    })
  }

  remove(path: string): void {
    this.#retained.set(path, Math.max(FILE_BYTES_MIN, this.#disk.stat(path)?.bytes ?? 0))
    this.maybeRelease()
  }

  discard(path: string): void {
    this.#discarded.add(path)
    this.remove(path)
  }

  open(path: string, options: OpenOptions): DiskFile {
    if (options.create) this.#retained.delete(path)
    return this.#disk.open(path, options)
  }

  /** Unlinks the retained files unless the policy keeps them. Throws DiskError. */
  maybeRelease(): void {
    if (this.#retained.size > 0 && !this.#policy.shouldRetain(this.#bytes())) this.release()
    else this.#startUnlinking()
  }

  /** Unlinks the retained files, the discarded ones in the background. Throws DiskError. */
  release(): void {
    const directories = new Set<string>()
    for (const path of this.#retained.keys()) {
      if (this.#discarded.has(path)) this.#unlinkQueue.push(path)
      else if (this.#disk.stat(path) !== undefined) {
        this.#disk.remove(path)
        if (!TEMPORARY.test(basename(path))) directories.add(dirname(path))
      }
      this.#retained.delete(path)
    }
    for (const directory of directories) this.#disk.syncDirectory(directory)
    this.#startUnlinking()
  }

  /** Like `release`, and waits for the background work. */
  async close(): Promise<void> {
    this.release()
    await this.#unlinking
  }

  #startUnlinking(): void {
    if (this.#unlinkQueue.length > 0) this.#unlinking ??= this.#unlinkQueued()
  }

  /**
   * Each removal is durable before the next begins, so the WAL never has a gap. After a failure,
   * the next `maybeRelease` starts again with the same file.
   */
  async #unlinkQueued(): Promise<void> {
    try {
      for (let [path] = this.#unlinkQueue; path !== undefined; [path] = this.#unlinkQueue) {
        const directory = dirname(path)
        await rm(path, { force: true })
        await promisedVoid((done) => this.#disk.syncDirectoryAsync(directory, done))
        this.#discarded.delete(path)
        this.#unlinkQueue.shift()
      }
    } catch (error) {
      this.#onUnlinkFailed(error)
    }
    this.#unlinking = undefined
  }

  makeDirectory(path: string): void {
    this.#disk.makeDirectory(path)
  }

  removeTree(path: string): void {
    this.#disk.removeTree(path)
  }

  syncDirectory(path: string): void {
    this.#disk.syncDirectory(path)
  }

  syncDirectoryAsync(path: string, done: DiskDone): void {
    this.#disk.syncDirectoryAsync(path, done)
  }

  read(path: string): Uint8Array {
    return this.#disk.read(path)
  }

  readInto(path: string, offset: number, target: Uint8Array): number {
    return this.#disk.readInto(path, offset, target)
  }

  readIntoAsync(path: string, offset: number, target: Uint8Array, done: DiskReadDone): void {
    this.#disk.readIntoAsync(path, offset, target, done)
  }

  #isHidden(path: string): boolean {
    return this.#retained.has(path) || this.#discarded.has(path)
  }

  #bytes(): number {
    let total = 0
    for (const bytes of this.#retained.values()) total += bytes
    return total
  }
}
