import { crc32 } from 'node:zlib'
import { CorruptBackupError } from './checksum.js'

/**
 * Compares a stored file with the bytes that were written. The file's own SHA-256 cannot serve for
 * this, because a member has no key for its encrypted backups.
 */
export class ReadBack {
  #bytes = 0
  #crc = 0

  /** The number of bytes written. */
  get bytes(): number {
    return this.#bytes
  }

  /** Passes on the blocks to be written. */
  async *record<Block extends Uint8Array>(blocks: AsyncIterable<Block>): AsyncGenerator<Block> {
    for await (const block of blocks) {
      if (block.length === 0) continue
      this.#bytes += block.length
      this.#crc = crc32(block, this.#crc)
      yield block
    }
  }

  /** Reads the stored file to its end. Throws if it differs. */
  async verify(stored: AsyncIterable<Uint8Array>, name: string): Promise<void> {
    const found = new ReadBack()
    for await (const _ of found.record(stored));
    if (found.#bytes === this.#bytes && found.#crc === this.#crc) return
    throw new CorruptBackupError(name, 'it differs from what was written')
  }
}
