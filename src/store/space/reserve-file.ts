import { isError } from '../../base/any-realm.js'
import { isNoSpace } from '../../base/no-space.js'
import type { Disk } from '../../ports/disk.js'

/** Name of the reserve in `member/`. */
export const RESERVE_FILE = 'reserve'
/** The file grows by this much at a time, so that a WAL write never waits for much of it. */
export const CHUNK_BYTES = 1024 * 1024

/** Bytes that a compressing file system cannot shrink (xorshift32). */
export function noise(length: number, seed: number): Uint8Array {
  const words = new Int32Array(Math.ceil(length / 4))
  let word = seed | 1
  for (let at = 0; at < words.length; at++) {
    word ^= word << 13
    word ^= word >>> 17
    word ^= word << 5
    words[at] = word
  }
  return new Uint8Array(words.buffer, 0, length)
}

/**
 * A file without meaning, which keeps some disk space away from other programs until the member
 * needs it. The member runs without it, so a failure to change the file is ignored.
 */
export class ReserveFile {
  readonly #disk: Disk
  readonly #path: string
  #isWriting = false
  #onIdle: (() => void) | undefined
  /** The space that `release` would free. Read-only outside this class. */
  bytes = 0

  constructor(disk: Disk, memberDirectory: string) {
    this.#disk = disk
    this.#path = `${memberDirectory}/${RESERVE_FILE}`
  }

  /** Adopts the file that an earlier process has left. */
  load(): void {
    ignoreDiskError(() => {
      this.bytes = this.#disk.stat(this.#path)?.bytes ?? 0
    })
  }

  /** Appends one chunk in the background, unless the file has `wantedBytes`. */
  grow(wantedBytes: number, onNoSpace: () => void): void {
    if (this.#isWriting || this.bytes >= wantedBytes) return
    ignoreDiskError(() => {
      const create = this.#disk.stat(this.#path) === undefined
      const file = this.#disk.open(this.#path, { create, isDurable: false, isLazy: true })
      const chunk = noise(Math.min(CHUNK_BYTES, wantedBytes), file.bytes)
      this.#isWriting = true
      file.write(chunk, file.bytes, (failure) => {
        this.#isWriting = false
        this.bytes = file.bytes
        ignoreDiskError(() => file.close())
        if (isNoSpace(failure)) onNoSpace()
        this.#onIdle?.()
      })
    })
  }

  /**
   * Empties the file, unless a chunk is being written. It is not removed, because `cp -r` fails on
   * a name that disappears. Returns whether space was freed.
   */
  release(): boolean {
    if (this.#isWriting || this.bytes === 0) return false
    ignoreDiskError(() => {
      const create = this.#disk.stat(this.#path) === undefined
      const file = this.#disk.open(this.#path, { create, isDurable: false })
      try {
        file.truncate(0)
        this.bytes = 0
        // ext4 reuses freed blocks only after a commit of its journal.
        file.sync()
      } finally {
        file.close()
      }
    })
    return this.bytes === 0
  }

  /** Resolves once no chunk is being written. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isWriting) this.#onIdle = resolve
      else resolve()
    })
  }
}

/** Runs a step whose failure does not matter. Only a DiskError is ignored. */
export function ignoreDiskError(work: () => void): void {
  try {
    work()
  } catch (error) {
    if (!isError(error) || error.name !== 'DiskError') throw error
  }
}
