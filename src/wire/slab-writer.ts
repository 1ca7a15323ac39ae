import { SLAB_BYTES, SLAB_ITEM_BYTES_MAX } from '../base/bytes/slab.js'
import { Writer } from './writer.js'

/**
 * Encodes items directly into shared slabs: one allocation for hundreds of them, and no copy.
 * Like a `SlabAllocator`, each writer serves one kind of data.
 */
export class SlabWriter {
  readonly #shared = new Writer(0)
  #writer = this.#shared
  #start = 0

  /**
   * Begins an item of at most about `bytesMax`. Write it to the returned Writer, then call `end`.
   */
  begin(bytesMax: number): Writer {
    const shared = this.#shared
    if (bytesMax > SLAB_ITEM_BYTES_MAX) this.#writer = new Writer(bytesMax)
    else {
      this.#writer = shared
      if (shared.position + bytesMax > shared.buffer.length) {
        shared.buffer = new Uint8Array(SLAB_BYTES)
        shared.position = 0
      }
    }
    this.#start = this.#writer.position
    return this.#writer
  }

  /** Returns the finished item. */
  end(): Uint8Array {
    const { buffer, position } = this.#writer
    return new Uint8Array(buffer.buffer, this.#start, position - this.#start)
  }
}
