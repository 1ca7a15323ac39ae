import type { ReadAt } from '../../src/store/bolt/bolt-file.js'
import { BoltFileError } from '../../src/store/bolt/bolt-page.js'

/** The size of one read. It covers both meta pages of a database at any page size. */
export const CHUNK_BYTES = 1024 * 1024
/** A larger page is treated as corruption: etcd values are far smaller. */
const PAGE_BYTES_MAX = 256 * 1024 * 1024

/** Thrown by a read outside the loaded chunk. */
class MissingBytes extends Error {
  readonly offset: number
  readonly bytes: number

  constructor({ offset, bytes }: Readonly<{ offset: number; bytes: number }>) {
    super('these bytes of the file are not read yet')
    this.offset = offset
    this.bytes = bytes
  }
}

/**
 * Reads a file of any size with one chunk in memory. The bbolt reader is synchronous, but browsers
 * read files asynchronously. So a read outside the chunk throws, and `withBytes` loads the missing
 * chunk and retries.
 */
export class ChunkedFile {
  readonly #file: Blob
  readonly #signal: AbortSignal
  #chunk: Uint8Array = new Uint8Array(0)
  #offset = 0

  constructor(file: Blob, signal: AbortSignal) {
    this.#file = file
    this.#signal = signal
  }

  /** Must be called inside `withBytes`. */
  readonly readAt: ReadAt = (offset, bytes) => {
    const start = offset - this.#offset
    if (start < 0 || start + bytes > this.#chunk.length) throw new MissingBytes({ offset, bytes })
    return this.#chunk.subarray(start, start + bytes)
  }

  /**
   * Retries `work` until its bytes are loaded. Its reads must start in one chunk, as a page's do.
   */
  async withBytes<Result>(work: () => Result): Promise<Result> {
    for (;;) {
      try {
        return work()
      } catch (error) {
        if (!(error instanceof MissingBytes)) throw error
        await this.#load(error)
      }
    }
  }

  /**
   * Reads from `start` to `end` (exclusive), bypassing the loaded chunk. Rejects after an abort.
   */
  async read({ start, end }: Readonly<{ start: number; end: number }>): Promise<Uint8Array> {
    const bytes = await this.#file
      .slice(start, end)
      .arrayBuffer()
      .catch(() => undefined)
    this.#signal.throwIfAborted()
    if (bytes?.byteLength !== end - start) {
      throw new Error('The file cannot be read. If it has changed, choose it again.')
    }
    return new Uint8Array(bytes)
  }

  async #load({ offset, bytes }: MissingBytes): Promise<void> {
    if (bytes > PAGE_BYTES_MAX) throw new BoltFileError(`a page has ${bytes} bytes`)
    const start = offset - (offset % CHUNK_BYTES)
    const end = Math.max(offset + bytes, Math.min(start + CHUNK_BYTES, this.#file.size))
    this.#chunk = await this.read({ start, end })
    this.#offset = start
  }
}
