const BLOCK_BYTES = 64
const ROUNDS = 64
/** The bit behind the message, and its length as u64. */
const PADDING_BYTES_MIN = 9

const PRIMES: number[] = []
for (let number = 2; PRIMES.length < ROUNDS; number++) {
  if (PRIMES.every((prime) => number % prime !== 0)) PRIMES.push(number)
}
/** FIPS 180-4, 4.2.2 and 5.3.3: the constants are the first 32 bits of the fractions of roots. */
const fractionOf = (root: number): number => (root % 1) * 2 ** 32
const ROUND_WORDS = Int32Array.from(PRIMES, (prime) => fractionOf(Math.cbrt(prime)))
const FIRST_STATE = Int32Array.from(PRIMES.slice(0, 8), (prime) => fractionOf(Math.sqrt(prime)))

const rotated = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits))

/**
 * SHA-256 of a message that comes in parts.
 * That of browsers wants the whole message in memory, and pages without TLS do not have it.
 */
export class Sha256 {
  readonly #state = FIRST_STATE.slice()
  readonly #words = new Int32Array(ROUNDS)
  /** The end of the message so far that fills no block. */
  #rest = new Uint8Array(0)
  #bytes = 0

  /** Adds the next part. It is copied if the parts before do not end with a block of 64 bytes. */
  add(part: Uint8Array): void {
    let bytes = part
    if (this.#rest.length > 0) {
      bytes = new Uint8Array(this.#rest.length + part.length)
      bytes.set(this.#rest)
      bytes.set(part, this.#rest.length)
    }
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    let at = 0
    for (; at + BLOCK_BYTES <= bytes.length; at += BLOCK_BYTES) this.#addBlock(view, at)
    this.#rest = Uint8Array.from(bytes.subarray(at))
    this.#bytes += part.length
  }

  /** Ends the message and returns its 32 bytes. Call it once. */
  end(): Uint8Array {
    const blocks = Math.ceil((this.#rest.length + PADDING_BYTES_MIN) / BLOCK_BYTES)
    const padding = new Uint8Array(blocks * BLOCK_BYTES - this.#rest.length)
    padding[0] = 0x80
    new DataView(padding.buffer).setBigUint64(padding.length - 8, BigInt(this.#bytes) * 8n)
    this.add(padding)
    const digest = new Uint8Array(this.#state.byteLength)
    const view = new DataView(digest.buffer)
    for (const [at, word] of this.#state.entries()) view.setInt32(at * 4, word)
    return digest
  }

  /** FIPS 180-4, 6.2.2, with its letters for the working variables. */
  #addBlock(view: DataView, offset: number): void {
    const words = this.#words
    const state = this.#state
    for (let at = 0; at < 16; at++) words[at] = view.getInt32(offset + at * 4)
    for (let at = 16; at < ROUNDS; at++) {
      const far = words[at - 15] ?? 0
      const near = words[at - 2] ?? 0
      const sigma0 = rotated(far, 7) ^ rotated(far, 18) ^ (far >>> 3)
      const sigma1 = rotated(near, 17) ^ rotated(near, 19) ^ (near >>> 10)
      words[at] = (words[at - 16] ?? 0) + sigma0 + (words[at - 7] ?? 0) + sigma1
    }
    let a = state[0] ?? 0
    let b = state[1] ?? 0
    let c = state[2] ?? 0
    let d = state[3] ?? 0
    let e = state[4] ?? 0
    let f = state[5] ?? 0
    let g = state[6] ?? 0
    let h = state[7] ?? 0
    for (let at = 0; at < ROUNDS; at++) {
      const sum0 = rotated(a, 2) ^ rotated(a, 13) ^ rotated(a, 22)
      const sum1 = rotated(e, 6) ^ rotated(e, 11) ^ rotated(e, 25)
      const first =
        (h + sum1 + ((e & f) ^ (~e & g)) + (ROUND_WORDS[at] ?? 0) + (words[at] ?? 0)) | 0
      const second = (sum0 + ((a & b) ^ (a & c) ^ (b & c))) | 0
      h = g
      g = f
      f = e
      e = (d + first) | 0
      d = c
      c = b
      b = a
      a = (first + second) | 0
    }
    const added = [a, b, c, d, e, f, g, h]
    for (let at = 0; at < added.length; at++) state[at] = (state[at] ?? 0) + (added[at] ?? 0)
  }
}
