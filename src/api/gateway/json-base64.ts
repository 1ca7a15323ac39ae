import { decodeBase64Into } from '../../runtime/base64.js'
import type { Writer } from '../../wire/writer.js'
import { JsonError } from './json-parser.js'

const NON_BASE64 = /[^A-Za-z0-9+/]/
const UNPADDED = [/^[A-Za-z0-9+/]*$/, /^[A-Za-z0-9_-]*$/]
const PADDED = [/^[A-Za-z0-9+/]*={0,2}$/, /^[A-Za-z0-9_-]*={0,2}$/]

/**
 * Decodes base64 and appends it with a length prefix. Like protojson, accepts the standard and the
 * URL alphabet, with or without padding. Returns false and appends nothing if it is invalid.
 */
export function writeBase64(text: string, writer: Writer): boolean {
  if (isStandard(text)) {
    const start = writer.position
    const bytes = decodedLength(text)
    writer.uint32(bytes)
    writer.reserve(bytes)
    if (decodeBase64Into(text, writer.buffer, writer.position, bytes) === bytes) {
      writer.position += bytes
      return true
    }
    writer.position = start
  }
  const digits = text.replace(/[\r\n]/g, '')
  // Go counts line breaks when it decides whether the input is padded.
  const isPadded = text.length % 4 === 0
  const isWhole = isPadded ? digits.length % 4 === 0 : digits.length % 4 !== 1
  const alphabets = isPadded ? PADDED : UNPADDED
  if (!isWhole || !alphabets.some((alphabet) => alphabet.test(digits))) return false
  writer.bytes(Buffer.from(digits, 'base64'))
  return true
}

/** The decoded length, assuming that every character is a base64 digit or padding. */
function decodedLength(text: string): number {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0
  return Math.floor(text.length / 4) * 3 - padding
}

/**
 * Node.js skips invalid characters, which shows as missing bytes. This rules out the cases that do
 * not show: it accepts the two URL-safe digits, and reads only the low byte of a wide character.
 */
function isStandard(text: string): boolean {
  const isAscii = Buffer.byteLength(text) === text.length
  return text.length % 4 === 0 && isAscii && !text.includes('-') && !text.includes('_')
}

/**
 * Decodes standard padded base64. Like Go's encoding/base64, it skips line breaks; it throws
 * JsonError with Go's error text.
 */
export function bytesFromBase64(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'base64')
  if (bytes.length === decodedLength(text) && isStandard(text)) return bytes
  const at = corruptAt(Buffer.from(text).toString('latin1'))
  if (at !== undefined) throw new JsonError(`illegal base64 data at input byte ${at}`)
  return bytes
}

/** The offset at which Go's decoder fails, or `undefined`. `text` is latin1. */
function corruptAt(text: string): number | undefined {
  const isBreak = (at: number): boolean => text[at] === '\n' || text[at] === '\r'
  let at = 0
  const skipBreaks = (): void => {
    while (isBreak(at)) at++
  }
  for (;;) {
    for (let digits = 0; digits < 4; digits++) {
      skipBreaks()
      if (at === text.length) return digits === 0 ? undefined : at - digits
      const character = text.charAt(at++)
      if (!NON_BASE64.test(character)) continue
      if (character !== '=' || digits < 2) return at - 1
      if (digits === 2) {
        skipBreaks()
        if (at === text.length) return at
        if (text[at] !== '=') return at - 1
        at++
      }
      skipBreaks()
      return at < text.length ? at : undefined
    }
  }
}
