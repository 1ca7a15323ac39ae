/** The seeded key hash of `SlotTable`. */

/** Words in the hash state. A key word has as many bytes, so one offset indexes both. */
const STATE_WORDS = 4
/** Maximum length of a shared prefix whose hash state is reused for the next key. */
const SHARED_BYTES_MAX = 1024
const HASHES_MIN = 1024

/** The initial hash state. */
export const initialHashState = ({
  low,
  high,
}: Readonly<{ low: number; high: number }>): Int32Array =>
  Int32Array.of(low, high, 0x6c79_6765 ^ low, 0x7465_6462 ^ high)

/**
 * HalfSipHash-1-3 (J.-P. Aumasson, D. J. Bernstein: SipHash) of the key's bytes, as a signed 32-bit
 * integer, for which V8 allocates nothing. `states` holds the initial state and the state after
 * each four-byte word. Hashing resumes after `knownWords` words, and stores later states as far as
 * they fit.
 */
export function hashOf(key: string, states: Int32Array, knownWords: number): number {
  let at = knownWords * 4
  let v0 = states[at] as number
  let v1 = states[at + 1] as number
  let v2 = states[at + 2] as number
  let v3 = states[at + 3] as number
  const { length } = key
  let word = 0
  // The full words are followed by one with the remainder and the length, then three final rounds.
  for (let rounds = (length >>> 2) - knownWords + 4; rounds > 0; rounds--) {
    if (rounds > 4) {
      word =
        key.charCodeAt(at) |
        (key.charCodeAt(at + 1) << 8) |
        (key.charCodeAt(at + 2) << 16) |
        (key.charCodeAt(at + 3) << 24)
      at += 4
    } else if (rounds === 4) {
      word = length << 24
      for (let shift = 0; at < length; at++, shift += 8) word |= key.charCodeAt(at) << shift
    } else {
      word = 0
      if (rounds === 3) v2 ^= 0xff
    }
    v3 ^= word
    v0 = (v0 + v1) | 0
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0
    v0 = (v0 << 16) | (v0 >>> 16)
    v2 = (v2 + v3) | 0
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2
    v0 = (v0 + v3) | 0
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0
    v2 = (v2 + v1) | 0
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2
    v2 = (v2 << 16) | (v2 >>> 16)
    v0 ^= word
    if (rounds > 4 && at < states.length) {
      states[at] = v0
      states[at + 1] = v1
      states[at + 2] = v2
      states[at + 3] = v3
    }
  }
  return v1 ^ v3
}

/**
 * Hashes a sequence of keys. The prefix that a key shares with the previous one, which for sorted
 * keys is most of it, is not hashed again.
 */
export class KeyHashList {
  /** The intermediate hash states of the last key. */
  readonly #states = new Int32Array((SHARED_BYTES_MAX / 4 + 1) * STATE_WORDS)
  #hashes = new Int32Array(HASHES_MIN)
  #count = 0

  /** `start` is from `initialHashState`. */
  constructor(start: Int32Array) {
    this.#states.set(start)
  }

  /** Adds a key that shares at least its first `sharedBytes` with the previous key. */
  add(key: string, sharedBytes: number): void {
    if (this.#count === this.#hashes.length) this.#grow()
    const knownWords = Math.min(sharedBytes, SHARED_BYTES_MAX) >>> 2
    this.#hashes[this.#count++] = hashOf(key, this.#states, knownWords)
  }

  /** The hashes so far, in the order of their keys. */
  all(): Int32Array {
    return this.#hashes.subarray(0, this.#count)
  }

  #grow(): void {
    const grown = new Int32Array(this.#count * 2)
    grown.set(this.#hashes)
    this.#hashes = grown
  }
}
