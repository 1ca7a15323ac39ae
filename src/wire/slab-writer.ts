import { Writer } from './writer.js'

/** Size of a shared slab; see `copyToSlab`. */
const SLAB_BYTES = 256 * 1024
/** Larger items are allocated separately. */
const SLAB_ITEM_BYTES_MAX = 16 * 1024

/**
 * Encodes items directly into shared slabs: one allocation for hundreds of them, and no copy. A
 * slab lives as long as any of its items, so use this for data that is freed in allocation order.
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
