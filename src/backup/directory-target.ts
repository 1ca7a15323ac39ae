import { createReadStream } from 'node:fs'
import { lstat, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { syncDirectory } from '../platform/fs/sync-directory.js'
import type { BackupTarget, NameFilter } from './backup-target.js'
import { assertFreeSpace, type DataDisk, usableBytes } from './disk-reserve.js'
import { parseBackupName } from './file-names.js'
import { ReadBack } from './read-back.js'

/** Size of one read, bytes. */
const READ_BYTES = 1024 * 1024
/** Names that are filtered in one event-loop iteration. */
const NAMES_PER_ITERATION = 1000
const UNFINISHED = '.part'

/** Backups in a local directory. Without a member it is read-only. */
export class DirectoryTarget implements BackupTarget {
  readonly displayName: string
  /** Only this member's incomplete files are removed: other members may be writing theirs. */
  readonly #member: string | undefined
  readonly #dataDisk: DataDisk | undefined
  #cleaned: Promise<void> | undefined

  /** `dataDisk` is the disk on which the member itself must not run out of space. */
  constructor(directory: string, member?: string, dataDisk?: DataDisk) {
    this.displayName = directory
    this.#member = member
    this.#dataDisk = dataDisk
  }

  /** Creates the directory if it is missing, and removes once the incomplete files of a crash. */
  async #prepare(): Promise<void> {
    if (this.#member === undefined) return
    await mkdir(this.displayName, { recursive: true, mode: 0o700 })
    this.#cleaned ??= this.#removeUnfinished().catch((error: unknown) => {
      // An unreadable directory may be repaired while the member runs.
      this.#cleaned = undefined
      throw error
    })
    await this.#cleaned
  }

  async #removeUnfinished(): Promise<void> {
    for (const name of await readdir(this.displayName)) {
      if (!name.endsWith(UNFINISHED)) continue
      const parsed = parseBackupName(name.slice(0, -UNFINISHED.length))
      if (parsed === undefined || parsed.member !== this.#member) continue
      // A denied deletion must not stop backups.
      await this.remove(name).catch(() => undefined)
    }
  }

  async list(_signal?: AbortSignal, isWanted: NameFilter = () => true): Promise<readonly string[]> {
    await this.#prepare()
    // Not `opendir`, which calls `lstat` synchronously if the file system reports no file types.
    const names = await readdir(this.displayName)
    const wanted: string[] = []
    for (let at = 0; at < names.length; at += NAMES_PER_ITERATION) {
      if (at > 0) await new Promise((resolve) => setImmediate(resolve))
      wanted.push(...names.slice(at, at + NAMES_PER_ITERATION).filter(isWanted))
    }
    return wanted
  }

  async sizes(): Promise<ReadonlyMap<string, number>> {
    const sizes = new Map<string, number>()
    for (const name of await this.list()) {
      // Retention may have removed the file since it was listed.
      const found = await stat(join(this.displayName, name)).catch(() => undefined)
      sizes.set(name, found?.size ?? 0)
    }
    return sizes
  }

  async write(name: string, blocks: AsyncIterable<Buffer>, signal: AbortSignal): Promise<number> {
    await this.#prepare()
    const path = join(this.displayName, name)
    const unfinished = path + UNFINISHED
    const written = new ReadBack()
    try {
      const file = await open(unfinished, 'w', 0o600)
      try {
        for await (const block of written.record(blocks)) {
          if (this.#dataDisk !== undefined) await assertFreeSpace(this.displayName, this.#dataDisk)
          await file.appendFile(block)
        }
        await file.sync()
      } finally {
        await file.close()
      }
      await written.verify(this.read(name + UNFINISHED, signal), path)
      await rename(unfinished, path)
      await syncDirectory(this.displayName)
    } catch (error) {
      await rm(unfinished, { force: true }).catch(() => undefined)
      throw error
    }
    return written.bytes
  }

  async *read(name: string, signal?: AbortSignal): AsyncGenerator<Buffer> {
    yield* createReadStream(join(this.displayName, name), {
      highWaterMark: READ_BYTES,
      ...(signal && { signal }),
    })
  }

  async tail(name: string, bytes: number, signal: AbortSignal): Promise<Buffer> {
    const path = join(this.displayName, name)
    const { size } = await stat(path)
    return buffer(createReadStream(path, { start: Math.max(0, size - bytes), signal }))
  }

  freeBytes(): Promise<number | undefined> {
    return usableBytes(this.displayName, this.#dataDisk)
  }

  async bytesFreedBy(names: readonly string[]): Promise<number> {
    let bytes = 0
    for (const name of names) {
      const found = await lstat(join(this.displayName, name)).catch(() => undefined)
      // Another hard link keeps the contents on the disk.
      if (found?.isFile() === true && found.nlink === 1) bytes += found.size
    }
    return bytes
  }

  remove(name: string): Promise<void> {
    return rm(join(this.displayName, name), { force: true })
  }

  close(): void {
    // No file stays open between calls.
  }
}
