/** Reads LevelDB's varints and length-prefixed bytes. Throws RangeError past the end. */
export class Cursor {
  readonly #bytes: Uint8Array
  at: number

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes
    this.at = at
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length
  }

  varint(): number {
    let value = 0
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.at++]
      if (byte === undefined || factor > 2 ** 56) throw new RangeError('read past the end')
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }

  /** Reads length-prefixed bytes, as a view. */
  bytes(): Uint8Array {
    const length = this.varint()
    this.skip(length)
    return this.#bytes.subarray(this.at - length, this.at)
  }

  skip(bytes: number): void {
    this.at += bytes
    if (this.at > this.#bytes.length) throw new RangeError('read past the end')
  }
}
