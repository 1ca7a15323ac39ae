/** An incremental hash function. */
interface Hash {
  update(bytes: Uint8Array): unknown
  digest(): Uint8Array
}

const SHA256_BYTES = 32

/** Verifies a stream that ends with the SHA-256 of all its earlier bytes, as a snapshot does. */
export class TrailingChecksum {
  readonly #sha256: Hash
  /** The last bytes so far, which are not hashed yet because they may be the checksum. */
  #tail: Uint8Array = new Uint8Array(0)

  constructor(sha256: Hash) {
    this.#sha256 = sha256
  }

  /** Takes the next chunk, which may have any length. */
  add(chunk: Uint8Array): void {
    const split = Math.max(0, chunk.length - SHA256_BYTES)
    const last = Uint8Array.of(...this.#tail, ...chunk.subarray(split))
    this.#sha256.update(last.subarray(0, -SHA256_BYTES))
    this.#sha256.update(chunk.subarray(0, split))
    this.#tail = last.subarray(-SHA256_BYTES)
  }

  /** Whether the stream has ended with its checksum. Call it once, after the last chunk. */
  matches(): boolean {
    return this.#sha256.digest().every((byte, at) => byte === this.#tail[at])
  }
}
