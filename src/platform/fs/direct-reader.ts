import { constants } from 'node:fs'
import { open } from 'node:fs/promises'

/** With O_DIRECT, the buffer's address, the offset and the length must be multiples of this. */
const ALIGNMENT = 4096
/** In WebAssembly pages of 64 KiB: one block of a segment and its padding. */
const BUFFER_PAGES = 9

declare const WebAssembly: {
  Memory: new (size: { initial: number; maximum: number }) => { readonly buffer: ArrayBuffer }
}

/** Reads files from the device instead of the page cache. One read at a time. */
export class DirectReader {
  #buffer: Uint8Array | undefined
  #isSupported = constants.O_DIRECT !== undefined

  /**
   * Fills `target` from `offset`, and resolves to the number of bytes, which is lower only at the
   * end of the file. Resolves to undefined if the platform or the file system has no direct I/O.
   */
  async read(path: string, offset: number, target: Uint8Array): Promise<number | undefined> {
    const buffer = this.#alignedBuffer()
    if (buffer === undefined) return undefined
    try {
      const file = await open(path, constants.O_RDONLY | constants.O_DIRECT)
      try {
        let filled = 0
        while (filled < target.length) {
          const skipped = (offset + filled) % ALIGNMENT
          const wanted = Math.ceil((skipped + target.length - filled) / ALIGNMENT) * ALIGNMENT
          const length = Math.min(wanted, buffer.length)
          const { bytesRead } = await file.read(buffer, 0, length, offset + filled - skipped)
          const count = Math.min(bytesRead - skipped, target.length - filled)
          if (count <= 0) break
          target.set(buffer.subarray(skipped, skipped + count), filled)
          filled += count
        }
        return filled
      } finally {
        await file.close()
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EIO') throw error
      // An ordinary read has its own descriptor, and reports any other problem.
      return undefined
    }
  }

  /** Only WebAssembly offers memory that starts at a page boundary. */
  #alignedBuffer(): Uint8Array | undefined {
    if (this.#buffer !== undefined || !this.#isSupported) return this.#buffer
    try {
      const memory = new WebAssembly.Memory({ initial: BUFFER_PAGES, maximum: BUFFER_PAGES })
      this.#buffer = new Uint8Array(memory.buffer)
    } catch {
      // WebAssembly is disabled, or the address space is limited.
      this.#isSupported = false
    }
    return this.#buffer
  }
}
