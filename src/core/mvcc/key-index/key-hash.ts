/** The seeded key hash of `SlotTable`. */
import { keyLength, WORD_BYTES } from '../../../base/keys/key-record.js'

/** The initial hash state. */
export const initialHashState = ({
  low,
  high,
}: Readonly<{ low: number; high: number }>): Int32Array =>
  Int32Array.of(low, high, 0x6c79_6765 ^ low, 0x7465_6462 ^ high)

/**
 * HalfSipHash-1-3 (J.-P. Aumasson, D. J. Bernstein: SipHash) of a key record, as a signed 32-bit
 * integer, for which V8 allocates nothing. `start` is from `initialHashState`.
 */
export function hashOf(view: DataView, offset: number, start: Int32Array): number {
  let at = offset + WORD_BYTES
  let v0 = start[0] as number
  let v1 = start[1] as number
  let v2 = start[2] as number
  let v3 = start[3] as number
  const length = keyLength(view, offset)
  let word = 0
  // The full words are followed by one with the remainder and the length, then three final rounds.
  for (let rounds = (length >>> 2) + 4; rounds > 0; rounds--) {
    if (rounds > 4) {
      word = view.getInt32(at, true)
      at += WORD_BYTES
    } else if (rounds === 4) {
      word = (length << 24) | (length % WORD_BYTES === 0 ? 0 : view.getInt32(at, true))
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
  }
  return v1 ^ v3
}
