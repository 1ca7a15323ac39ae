/**
 * JSON strings as Go's encoding/json writes them, for data whose exact bytes matter: the v2 store
 * in snapshots, members in Raft entries, and `/members` between members.
 */
import { bytesFromText, putCharacter, textFromBytes } from '../bytes/byte-text.js'
import { invariant } from '../invariant.js'

const codeOf = (character: string): number => character.charCodeAt(0)
const BACKSLASH = codeOf('\\')
/** Follows the backslash in an escape with four hex digits. */
const UNICODE = codeOf('u')
const HEX_DIGITS = Uint8Array.from('0123456789abcdef', codeOf)
const ESCAPE_BYTES_MAX = 6

/** For each ASCII character, what follows the backslash in Go's escape; 0 if it has none. */
const ASCII_ESCAPES = Uint8Array.from({ length: 0x80 }, (_, code) => {
  const character = String.fromCharCode(code)
  if ('"\\\n\r\t'.includes(character)) return JSON.stringify(character).charCodeAt(2)
  return code < 0x20 || '<>&'.includes(character) ? UNICODE : 0
})

/** The UTF-8 that `escapeEach` is writing. */
const chunk = new Uint8Array(16 * 1024)

const isHighSurrogate = (code: number): boolean => code >= 0xd800 && code <= 0xdbff
const isLowSurrogate = (code: number): boolean => code >= 0xdc00 && code <= 0xdfff

/** Matches any UTF-16 unit that Go may write differently from `JSON.stringify`. */
const DIFFERS_IN_GO = /[\b\f<>&\u2028\u2029\ud800-\udfff]/

/**
 * How to write a byte that is not valid UTF-8 (see `textFromBytes`). `shown` writes `\ufffd`, as Go
 * does. `kept` writes the escape of its lone surrogate, so that this program can read it back. Go
 * reads both as U+FFFD.
 */
type RawBytes = 'shown' | 'kept'

/**
 * A JSON string as Go writes it: `<`, `>`, `&`, U+2028 and U+2029 are escaped, other text is not.
 * Backspace and form feed get the long form, as every Go before 1.22 does. A byte that is not UTF-8
 * becomes `\ufffd`. Cost: one pass.
 */
export const quoteGo = (text: string): string => quote(text, 'shown')

/** Like `quoteGo`, but lossless: a byte that is not UTF-8 can be read back (see RawBytes). */
export const quoteExact = (text: string): string => quote(text, 'kept')

const quote = (text: string, rawBytes: RawBytes): string =>
  DIFFERS_IN_GO.test(text) ? `"${escapeEach(text, rawBytes)}"` : JSON.stringify(text)

/** Writes bytes, because a string for each escape would take several times as long. */
function escapeEach(text: string, rawBytes: RawBytes): string {
  let out = ''
  let length = 0
  for (let at = 0; at < text.length; at++) {
    if (length > chunk.length - ESCAPE_BYTES_MAX) {
      out += textFromBytes(chunk.subarray(0, length))
      length = 0
    }
    const code = text.codePointAt(at) ?? 0
    if (code > 0xffff) at++
    const isLone = code >= 0xd800 && code <= 0xdfff
    const isSpecial = isLone || code === 0x2028 || code === 0x2029
    const letter = code < 0x80 ? (ASCII_ESCAPES[code] ?? 0) : isSpecial ? UNICODE : 0
    if (letter === 0) {
      length = putCharacter(chunk, length, code)
      continue
    }
    chunk[length++] = BACKSLASH
    chunk[length++] = letter
    if (letter !== UNICODE) continue
    const unit = isLone && rawBytes === 'shown' ? 0xfffd : code
    for (let shift = 12; shift >= 0; shift -= 4)
      chunk[length++] = HEX_DIGITS[(unit >> shift) & 0xf] ?? 0
  }
  return out + textFromBytes(chunk.subarray(0, length))
}

/** Matches any UTF-16 unit other than ASCII that needs no escaping. */
const NOT_PLAIN = /[^ !#-%'-;=?-[\]-~]/
const NOT_ASCII = /[\x80-\uffff]/

/** Whether `text` is ASCII that needs no escaping, which is the common case. Cost: one pass. */
export const isPlainText = (text: string): boolean => !NOT_PLAIN.test(text)

/** Quotes the strings of one JSON document, and tracks whether the output is all ASCII. */
export class Quoter {
  /** Whether all output so far is ASCII, so that its UTF-8 size equals its length. */
  isAscii = true
  readonly #rawBytes: RawBytes

  constructor(rawBytes: RawBytes = 'shown') {
    this.#rawBytes = rawBytes
  }

  /** As quoteGo, or as quoteExact where raw bytes are kept. */
  quote(text: string): string {
    if (isPlainText(text)) return `"${text}"`
    const quoted = quote(text, this.#rawBytes)
    if (this.isAscii && NOT_ASCII.test(quoted)) this.isAscii = false
    return quoted
  }

  /** The result of `quote` in parts, each from about `length` characters of the text. */
  *quoteInParts(text: string, length: number): Generator<string, void, void> {
    yield '"'
    for (let start = 0; start < text.length; ) {
      const isPairAtEnd = (text.codePointAt(start + length - 1) ?? 0) > 0xffff
      const part = text.slice(start, start + length + (isPairAtEnd ? 1 : 0))
      start += part.length
      yield isPlainText(part) ? part : this.quote(part).slice(1, -1)
    }
    yield '"'
  }
}

/** A JSON array of strings, in the given order. */
export const quoteGoList = (texts: readonly string[]): string => `[${texts.map(quoteGo).join(',')}]`

/** Whether the unit at `at` stands for a byte that is not UTF-8. */
const isRawByte = (text: string, at: number): boolean =>
  isLowSurrogate(text.charCodeAt(at)) && !(at > 0 && isHighSurrogate(text.charCodeAt(at - 1)))

/** This many code units from the first difference are enough to compare two strings' bytes. */
const DIFFERING_UNITS_MAX = 4

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const at = a.findIndex((byte, index) => byte !== b[index])
  return at === -1 || at >= b.length ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? 0)
}

/**
 * Orders strings as Go does, by their bytes. UTF-16 order differs only where one side has a
 * surrogate: a pair stands for a code point above all others, a lone one for its byte. The
 * strings must be equal before `start`.
 */
export function compareGo(a: string, b: string, start = 0): number {
  const length = Math.min(a.length, b.length)
  for (let at = start; at < length; at++) {
    const left = a.charCodeAt(at)
    const right = b.charCodeAt(at)
    if (left === right) continue
    if (isRawByte(a, at) || isRawByte(b, at)) {
      const [restOfA, restOfB] = [a, b].map((text) =>
        bytesFromText(text.slice(at, at + DIFFERING_UNITS_MAX)),
      )
      invariant(restOfA !== undefined && restOfB !== undefined, 'neither string has ended')
      return compareBytes(restOfA, restOfB) < 0 ? -1 : 1
    }
    const leftIsSurrogate = left >= 0xd800 && left <= 0xdfff
    const rightIsSurrogate = right >= 0xd800 && right <= 0xdfff
    if (leftIsSurrogate !== rightIsSurrogate) return leftIsSurrogate ? 1 : -1
    return left < right ? -1 : 1
  }
  return Math.sign(a.length - b.length)
}
