/** Writes keys and values in the encodings of the output formats, without building their text. */
import { characterBytes, codePointAt } from '../../../base/bytes/byte-text.js'
import { goQuoteCharacter } from '../../../base/format/go-quote.js'
import { CHUNK_BYTES, type OutputBuffer } from '../../../cli/output-buffer.js'
import { encodeBase64 } from '../../../runtime/base64.js'

const BACKSLASH = 0x5c
const QUOTE = 0x22
const LETTER_X = 0x78
const HEX_DIGITS = Buffer.from('0123456789abcdef')
/** The most bytes whose encoding fits in one chunk. */
const HEX_INPUT_BYTES_MAX = CHUNK_BYTES / 4
const BASE64_INPUT_BYTES_MAX = (CHUNK_BYTES / 4) * 3

/** `\x66\x6f\x6f`. */
export function writeHex(out: OutputBuffer, bytes: Uint8Array): void {
  const { buffer } = out
  for (let start = 0; start < bytes.length; start += HEX_INPUT_BYTES_MAX) {
    const end = Math.min(start + HEX_INPUT_BYTES_MAX, bytes.length)
    out.reserve((end - start) * 4)
    let { position } = out
    for (let at = start; at < end; at++) {
      const byte = bytes[at] as number
      buffer[position] = BACKSLASH
      buffer[position + 1] = LETTER_X
      buffer[position + 2] = HEX_DIGITS[byte >> 4] as number
      buffer[position + 3] = HEX_DIGITS[byte & 15] as number
      position += 4
    }
    out.position = position
  }
}

/** A JSON string with the bytes in Base64. */
export function writeBytesJson(out: OutputBuffer, bytes: Uint8Array): void {
  out.text('"')
  for (let start = 0; start < bytes.length; start += BASE64_INPUT_BYTES_MAX) {
    const text = encodeBase64(bytes, start, Math.min(start + BASE64_INPUT_BYTES_MAX, bytes.length))
    out.reserve(text.length)
    out.position += out.buffer.write(text, out.position, 'latin1')
  }
  out.text('"')
}

/** The escape of each code point seen so far, or '' if it needs none. Unicode bounds the size. */
const escapes = new Map<number, string>()

function escapeOf(code: number): string {
  let found = escapes.get(code)
  if (found === undefined) {
    const character = String.fromCodePoint(code)
    const quoted = goQuoteCharacter(character)
    found = quoted === character ? '' : quoted
    escapes.set(code, found)
  }
  return found
}

/** Go's `%q`, like `goQuote`. */
export function writeQuoted(out: OutputBuffer, bytes: Uint8Array): void {
  out.text('"')
  let written = 0
  for (let at = 0; at < bytes.length; ) {
    const byte = bytes[at] as number
    if (byte >= 0x20 && byte < 0x7f && byte !== QUOTE && byte !== BACKSLASH) {
      at++
      continue
    }
    const length = characterBytes(bytes, at)
    const end = at + Math.max(length, 1)
    const escaped = escapeOf(codePointAt(bytes, at, length))
    if (escaped !== '') {
      out.bytes(bytes, written, at)
      out.text(escaped)
      written = end
    }
    at = end
  }
  out.bytes(bytes, written)
  out.text('"')
}
