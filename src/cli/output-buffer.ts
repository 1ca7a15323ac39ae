import { bytesFromText } from '../base/bytes/byte-text.js'

/** The capacity of a pipe on Linux, so that one write does not wait for the reader twice. */
export const CHUNK_BYTES = 1 << 16
/** Below this length, a loop copies faster than a call into Node.js. */
const LOOP_LENGTH_MAX = 32

/**
 * Collects output, and passes it on in chunks, so that its size is not limited by memory or by the
 * maximum string length. A chunk never ends inside the data of one `text` or `bytes` call.
 */
export class OutputBuffer {
  /** An encoder may write here after `reserve`, and must then advance `position`. */
  readonly buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  position = 0
  readonly #write: (chunk: Uint8Array) => void

  /** A chunk is valid only until `write` returns. */
  constructor(write: (chunk: Uint8Array) => void) {
    this.#write = write
  }

  /** Ensures capacity for `length` more bytes, which is at most `CHUNK_BYTES`. */
  reserve(length: number): void {
    if (this.position + length > CHUNK_BYTES) this.flush()
  }

  /** Appends a string, which can carry arbitrary bytes (see `textFromBytes`). */
  text(text: string): void {
    const { length } = text
    if (length > CHUNK_BYTES) {
      this.bytes(bytesFromText(text))
      return
    }
    this.reserve(length)
    const { buffer, position } = this
    let units = 0
    for (let at = 0; at < length; at++) {
      const unit = text.charCodeAt(at)
      buffer[position + at] = unit
      units |= unit
    }
    if (units < 0x80) this.position += length
    else this.bytes(bytesFromText(text))
  }

  /** Appends the bytes from `start` (inclusive) to `end` (exclusive). */
  bytes(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const length = end - start
    this.reserve(length)
    const { buffer, position } = this
    if (length <= LOOP_LENGTH_MAX) {
      for (let at = 0; at < length; at++) buffer[position + at] = bytes[start + at] as number
    } else {
      const range = length === bytes.length ? bytes : bytes.subarray(start, end)
      if (length > CHUNK_BYTES) {
        this.#write(range)
        return
      }
      buffer.set(range, position)
    }
    this.position += length
  }

  /** Passes on the bytes that are still buffered. */
  flush(): void {
    const chunk = this.buffer.subarray(0, this.position)
    this.position = 0
    if (chunk.length > 0) this.#write(chunk)
  }
}
