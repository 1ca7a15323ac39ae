/** Reflected polynomial of CRC-32 Castagnoli. */
const POLYNOMIAL = 0x82f63b78

/** Table `n` (256 words at n * 256) advances a byte over n further zero bytes. */
const tables = new Int32Array(16 * 256)
for (let byte = 0; byte < 256; byte++) {
  let word = byte
  for (let bit = 0; bit < 8; bit++) word = word & 1 ? (word >>> 1) ^ POLYNOMIAL : word >>> 1
  tables[byte] = word
}
for (let at = 256; at < tables.length; at++) {
  const shorter = tables[at - 256] as number
  tables[at] = (shorter >>> 8) ^ (tables[shorter & 0xff] as number)
}

/** Shorter inputs are processed without a DataView. */
const VIEWED_BYTES_MIN = 64
/** The last DataView is cached for arrays up to this size, because WAL records share one buffer. */
const CACHED_BYTES_MAX = 1024 * 1024
let cachedBytes: Uint8Array = new Uint8Array(0)
let cachedView: DataView = new DataView(cachedBytes.buffer)

function viewOf(bytes: Uint8Array): DataView {
  if (bytes === cachedBytes) return cachedView
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length <= CACHED_BYTES_MAX) {
    cachedBytes = bytes
    cachedView = view
  }
  return view
}

/** CRC-32C of all `bytes`, continued from the unsigned `seed`. */
export type NativeCrc32c = (bytes: Uint8Array, seed: number) => number

/** For shorter inputs, the call into an addon costs more than it saves. */
const NATIVE_BYTES_MIN = 512
let loadNative: (() => NativeCrc32c | undefined) | undefined
let native: NativeCrc32c | undefined

/**
 * Replaces the implementation for large inputs. `load` is called once, at the first large input.
 * If it returns undefined, the portable implementation stays in use.
 */
export function useNativeCrc32c(load: () => NativeCrc32c | undefined): void {
  loadNative = load
}

/**
 * CRC-32C of `bytes[start, end)`, continued from `seed`: the CRC of the preceding bytes, or 0. Same
 * as Go's `crc32.Update(seed, Castagnoli, bytes)`.
 */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  if (end - start >= NATIVE_BYTES_MIN) {
    if (loadNative !== undefined) {
      native = loadNative()
      loadNative = undefined
    }
    if (native !== undefined) return native(bytes.subarray(start, end), seed >>> 0)
  }
  return portableCrc32c(bytes, start, end, seed)
}

/**
 * Slicing-by-16 with word reads: 0.7 to 1 µs for 330 bytes, against 1.7 to 3 µs for slicing-by-8
 * with byte reads.
 */
function portableCrc32c(bytes: Uint8Array, start: number, end: number, seed: number): number {
  const t = tables
  let crc = ~seed
  let at = start
  if (end - start >= VIEWED_BYTES_MIN) {
    const view = viewOf(bytes)
    for (const last = end - 16; at <= last; at += 16) {
      const a = crc ^ view.getInt32(at, true)
      const b = view.getInt32(at + 4, true)
      const c = view.getInt32(at + 8, true)
      const d = view.getInt32(at + 12, true)
      // Only `a` depends on the previous iteration, so it comes last.
      crc =
        (t[2816 + (b & 0xff)] as number) ^
        (t[2560 + ((b >>> 8) & 0xff)] as number) ^
        (t[2304 + ((b >>> 16) & 0xff)] as number) ^
        (t[2048 + (b >>> 24)] as number) ^
        (t[1792 + (c & 0xff)] as number) ^
        (t[1536 + ((c >>> 8) & 0xff)] as number) ^
        (t[1280 + ((c >>> 16) & 0xff)] as number) ^
        (t[1024 + (c >>> 24)] as number) ^
        (t[768 + (d & 0xff)] as number) ^
        (t[512 + ((d >>> 8) & 0xff)] as number) ^
        (t[256 + ((d >>> 16) & 0xff)] as number) ^
        (t[d >>> 24] as number) ^
        (t[3840 + (a & 0xff)] as number) ^
        (t[3584 + ((a >>> 8) & 0xff)] as number) ^
        (t[3328 + ((a >>> 16) & 0xff)] as number) ^
        (t[3072 + (a >>> 24)] as number)
    }
  }
  for (; at < end; at++) {
    crc = (crc >>> 8) ^ (t[(crc ^ (bytes[at] as number)) & 0xff] as number)
  }
  return ~crc >>> 0
}
