import { crc32c } from '../../../base/bytes/crc32c.js'
import { OutputBuffer } from '../../../cli/output-buffer.js'

/** The CRC-32C of many short arrays. Joining them first is faster than a call for each. */
export class RowChecksum {
  #checksum: number
  readonly #buffer = new OutputBuffer((chunk) => {
    this.#checksum = crc32c(chunk, 0, chunk.length, this.#checksum)
  })

  /** `seed` is the checksum of the preceding bytes. */
  constructor(seed = 0) {
    this.#checksum = seed
  }

  add(bytes: Uint8Array): void {
    this.#buffer.bytes(bytes)
  }

  /** The checksum of all bytes so far. */
  value(): number {
    this.#buffer.flush()
    return this.#checksum
  }
}
