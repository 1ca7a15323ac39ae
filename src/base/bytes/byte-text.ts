/**
 * Strings that can hold arbitrary bytes, as Go's can. Valid UTF-8 decodes normally. Each invalid
 * byte becomes the lone surrogate U+DC00 + byte, which valid UTF-8 never decodes to. The round trip
 * is therefore lossless, and two strings are equal if their bytes are.
 */
import type { SlicedWork } from '../scheduling/sliced-work.js'

const REPLACEMENT = '\ufffd'
/** An invalid byte is escaped by adding it to this code unit. */
const ESCAPE = 0xdc00
/** Code units per `String.fromCharCode` call, whose arguments are passed on the stack. */
const CHUNK_UNITS_MAX = 4096
/** The bytes of one slice, if they are not valid UTF-8. */
const SLICE_BYTES = 64 * 1024
/** Maximum number of UTF-8 bytes per UTF-16 code unit. */
const UTF8_BYTES_MAX = 3

/** From this size on, the exception for invalid bytes costs less than decoding them in vain. */
export const LONG_TEXT_BYTES = 4096

const strictDecoder = new TextDecoder('utf-8', { ignoreBOM: true, fatal: true })
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const encoder = new TextEncoder()
/** The chunk that `escaped` is filling. A typed array takes three times as long to pass on. */
const units: number[] = []

const isTrail = (byte: number | undefined): boolean => byte !== undefined && (byte & 0xc0) === 0x80

/**
 * Length of the UTF-8 sequence at `at`; 0 if it is invalid, overlong or a surrogate (RFC 3629 4).
 */
export function characterBytes(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0
  const second = bytes[at + 1] ?? 0
  if (first < 0x80) return 1
  if (first < 0xc2 || first > 0xf4 || !isTrail(second)) return 0
  if (first < 0xe0) return 2
  if ((first === 0xe0 && second < 0xa0) || (first === 0xed && second > 0x9f)) return 0
  if (!isTrail(bytes[at + 2])) return 0
  if (first < 0xf0) return 3
  if ((first === 0xf0 && second < 0x90) || (first === 0xf4 && second > 0x8f)) return 0
  return isTrail(bytes[at + 3]) ? 4 : 0
}

/** The code point at `at`, whose `length` is from `characterBytes`. Escapes an invalid byte. */
export function codePointAt(bytes: Uint8Array, at: number, length: number): number {
  const first = bytes[at] ?? 0
  if (length === 0) return ESCAPE + first
  if (length === 1) return first
  let code = first & (0x7f >> length)
  for (let next = at + 1; next < at + length; next++)
    code = (code << 6) | ((bytes[next] ?? 0) & 0x3f)
  return code
}

const textOfUnits = (count: number): string =>
  String.fromCharCode.apply(undefined, units.slice(0, count))

function escaped(bytes: Uint8Array): string {
  let text = ''
  let used = 0
  for (let at = 0; at < bytes.length; ) {
    const length = characterBytes(bytes, at)
    const code = codePointAt(bytes, at, length)
    if (code > 0xffff) {
      units[used++] = 0xd800 + ((code - 0x10000) >> 10)
      units[used++] = 0xdc00 + ((code - 0x10000) & 0x3ff)
    } else units[used++] = code
    if (used >= CHUNK_UNITS_MAX - 1) {
      text += textOfUnits(used)
      used = 0
    }
    at += Math.max(length, 1)
  }
  return text + textOfUnits(used)
}

function validText(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes)
  } catch {
    return undefined
  }
}

/** Decodes `bytes` losslessly. Slower than plain decoding if they are not valid UTF-8. */
export function textFromBytes(bytes: Uint8Array): string {
  if (bytes.length >= LONG_TEXT_BYTES) return validText(bytes) ?? escaped(bytes)
  const decoded = decoder.decode(bytes)
  return decoded.includes(REPLACEMENT) ? escaped(bytes) : decoded
}

/** Like `textFromBytes`. Valid UTF-8 takes one slice. */
export function* textFromBytesInSlices(bytes: Uint8Array): SlicedWork<string> {
  const valid = validText(bytes)
  if (valid !== undefined) return valid
  let text = ''
  for (let start = 0; start < bytes.length; ) {
    yield
    let end = start + SLICE_BYTES
    // A character has at most three trail bytes.
    while (end < start + SLICE_BYTES + 3 && isTrail(bytes[end])) end++
    text += escaped(bytes.subarray(start, end))
    start = end
  }
  return text
}

/** Writes the UTF-8 encoding of `code` at `at`. Returns the end offset. */
export function putCharacter(bytes: Uint8Array, at: number, code: number): number {
  let end = at
  if (code < 0x80) {
    bytes[end++] = code
    return end
  }
  if (code < 0x800) bytes[end++] = 0xc0 | (code >> 6)
  else {
    if (code < 0x10000) bytes[end++] = 0xe0 | (code >> 12)
    else {
      bytes[end++] = 0xf0 | (code >> 18)
      bytes[end++] = 0x80 | ((code >> 12) & 0x3f)
    }
    bytes[end++] = 0x80 | ((code >> 6) & 0x3f)
  }
  bytes[end++] = 0x80 | (code & 0x3f)
  return end
}

/** The inverse of `textFromBytes`. A lone surrogate that is not an escaped byte becomes U+FFFD. */
export function bytesFromText(text: string): Uint8Array {
  if (text.isWellFormed()) return encoder.encode(text)
  const bytes = new Uint8Array(text.length * UTF8_BYTES_MAX)
  let length = 0
  for (let at = 0; at < text.length; at++) {
    const byte = text.charCodeAt(at) - ESCAPE
    if (byte >= 0x80 && byte <= 0xff) bytes[length++] = byte
    else {
      const code = text.codePointAt(at) ?? 0
      const isLone = code >= 0xd800 && code <= 0xdfff
      length = putCharacter(bytes, length, isLone ? 0xfffd : code)
      if (code > 0xffff) at++
    }
  }
  return bytes.slice(0, length)
}
