import type { ReadAt } from '../../src/store/bolt/bolt-file.js'
import { BoltFileError } from '../../src/store/bolt/bolt-page.js'

/** One read. It holds both meta pages of a database, whatever the size of its pages. */
export const SLICE_BYTES = 1024 * 1024
/** A longer page is taken for damage: values of etcd are far below it. */
const PAGE_BYTES_MAX = 256 * 1024 * 1024

/** Bytes that are not in memory were asked for. */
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
 * A file of any size, of which one slice is in memory.
 * The reader of databases takes its bytes at once, but a browser gives them later. So a read
 * outside the slice throws, and `withBytes` fetches that part and runs the work again.
 */
export class FileSlices {
  readonly #file: Blob
  readonly #signal: AbortSignal
  #slice: Uint8Array = new Uint8Array(0)
  #offset = 0

  constructor(file: Blob, signal: AbortSignal) {
    this.#file = file
    this.#signal = signal
  }

  /** For work inside `withBytes` only. */
  readonly readAt: ReadAt = (offset, bytes) => {
    const start = offset - this.#offset
    if (start < 0 || start + bytes > this.#slice.length) throw new MissingBytes({ offset, bytes })
    return this.#slice.subarray(start, start + bytes)
  }

  /** Runs `work` until it has its bytes. They must begin in one slice, as those of a page do. */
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

  /** The bytes from `start` to `end` (exclusive), apart from the slice. Rejects after an abort. */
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
    const start = offset - (offset % SLICE_BYTES)
    const end = Math.max(offset + bytes, Math.min(start + SLICE_BYTES, this.#file.size))
    this.#slice = await this.read({ start, end })
    this.#offset = start
  }
}
