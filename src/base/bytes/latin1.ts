/**
 * Keys live in memory as latin1 strings, one character a byte, because strings compare and hash
 * several times faster than byte arrays. `<` on them is unsigned bytewise order.
 */

/** Characters per `String.fromCharCode` call, whose arguments are passed on the stack. */
const CHUNK_BYTES_MAX = 4096

function decodePortably(bytes: Uint8Array): string {
  if (bytes.length <= CHUNK_BYTES_MAX) {
    return String.fromCharCode.apply(null, bytes as unknown as number[])
  }
  let text = ''
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES_MAX) {
    const chunk = bytes.subarray(at, at + CHUNK_BYTES_MAX)
    text += String.fromCharCode.apply(null, chunk as unknown as number[])
  }
  return text
}

let decode: (bytes: Uint8Array) => string = decodePortably
let decodeRange = (buffer: ArrayBufferLike, start: number, end: number): string =>
  decode(new Uint8Array(buffer, start, end - start))
let encodeInto: ((text: string, target: Uint8Array, at: number) => void) | undefined
/** From this length on the native encoder is faster: 0.10 µs instead of 0.30 µs for 64 bytes. */
const NATIVE_LENGTH_MIN = 24

/** The bytes as a string of the same length, every byte one character. */
export function latin1FromBytes(bytes: Uint8Array): string {
  return decode(bytes)
}

/** Like `latin1FromBytes`, and faster for a long-lived buffer that is decoded in many parts. */
export function latin1FromRange(buffer: ArrayBufferLike, start: number, end: number): string {
  return decodeRange(buffer, start, end)
}

/** The inverse of `latin1FromBytes`; characters beyond 255 lose their high bits. */
export function bytesFromLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length)
  writeLatin1(text, bytes, 0)
  return bytes
}

/** Writes the bytes of `text` into `target` at `start`. `target` must be large enough. */
export function writeLatin1(text: string, target: Uint8Array, start: number): void {
  const { length } = text
  if (length >= NATIVE_LENGTH_MIN && encodeInto !== undefined) encodeInto(text, target, start)
  else for (let at = 0; at < length; at++) target[start + at] = text.charCodeAt(at)
}

/**
 * Installs a native decoder in place of the portable one: 0.10 µs instead of 0.46 µs for a key of
 * 64 bytes. It must return the same strings.
 */
export function useLatin1Decoder(native: (bytes: Uint8Array) => string): void {
  decode = native
}

/** Installs a native decoder for `latin1FromRange`. */
export function useLatin1RangeDecoder(native: typeof decodeRange): void {
  decodeRange = native
}

/** Installs a native encoder, which writes all of `text` into `target` at `at`. */
export function useLatin1Encoder(
  native: (text: string, target: Uint8Array, at: number) => void,
): void {
  encodeInto = native
}
