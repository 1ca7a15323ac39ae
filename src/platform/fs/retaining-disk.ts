import { basename, dirname } from 'node:path'
import type { Disk, DiskEntry, DiskFile, OpenOptions } from '../../ports/disk.js'
import type { RetentionPolicy } from './copy-grace-period.js'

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

  constructor(disk: Disk, policy: Pick<RetentionPolicy, 'shouldRetain'>) {
    this.#disk = disk
    this.#policy = policy
  }

  stat(path: string): DiskEntry | undefined {
    return this.#retained.has(path) ? undefined : this.#disk.stat(path)
  }

  list(directory: string): readonly string[] {
    return this.#disk.list(directory).filter((name) => !this.#retained.has(`${directory}/${name}`))
  }

  rename(from: string, to: string): void {
    const isKept = TEMPORARY.test(basename(from)) && this.#policy.shouldRetain(this.#bytes())
    this.#disk.rename(from, to)
    this.#retained.delete(to)
    if (!isKept) return
    try {
      this.#disk.open(from, { create: true, isDurable: false }).close()
      this.#retained.set(from, FILE_BYTES_MIN)
    } catch {
      // The rename has succeeded, and only a copy depends on the empty file.
    }
  }

  remove(path: string): void {
    this.#retained.set(path, Math.max(FILE_BYTES_MIN, this.#disk.stat(path)?.bytes ?? 0))
    this.maybeRelease()
  }

  open(path: string, options: OpenOptions): DiskFile {
    if (options.create) this.#retained.delete(path)
    return this.#disk.open(path, options)
  }

  /** Unlinks the retained files unless the policy keeps them. Throws DiskError. */
  maybeRelease(): void {
    if (this.#retained.size > 0 && !this.#policy.shouldRetain(this.#bytes())) this.release()
  }

  /** Unlinks the retained files. Throws DiskError. */
  release(): void {
    const directories = new Set<string>()
    for (const path of this.#retained.keys()) {
      if (this.#disk.stat(path) !== undefined) this.#disk.remove(path)
      this.#retained.delete(path)
      directories.add(dirname(path))
    }
    for (const directory of directories) this.#disk.syncDirectory(directory)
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

  read(path: string): Uint8Array {
    return this.#disk.read(path)
  }

  readInto(path: string, offset: number, target: Uint8Array): number {
    return this.#disk.readInto(path, offset, target)
  }

  #bytes(): number {
    let total = 0
    for (const bytes of this.#retained.values()) total += bytes
    return total
  }
}
