/**
 * JSON strings as Go's encoding/json writes them, for data whose exact bytes matter: the v2 store
 * in snapshots, members in Raft entries, and `/members` between members.
 */
import { bytesFromText } from '../bytes/byte-text.js'
import { invariant } from '../invariant.js'
import { TextBuilder } from './text-builder.js'

const hex4 = (code: number): string => `\\u${code.toString(16).padStart(4, '0')}`

/** The escape of each ASCII character that has one in Go. */
const ASCII_ESCAPES = Array.from({ length: 0x80 }, (_, code): string | undefined => {
  const character = String.fromCharCode(code)
  if ('"\\\n\r\t'.includes(character)) return JSON.stringify(character).slice(1, -1)
  return code < 0x20 || '<>&'.includes(character) ? hex4(code) : undefined
})

/** The escape for one UTF-16 unit, or undefined if Go needs none. The caller handles surrogates. */
function escapeOf(code: number): string | undefined {
  if (code < 0x80) return ASCII_ESCAPES[code]
  return code === 0x2028 || code === 0x2029 ? hex4(code) : undefined
}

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

const escapeOfLone = (code: number, rawBytes: RawBytes): string =>
  rawBytes === 'shown' ? '\\ufffd' : hex4(code)

function quote(text: string, rawBytes: RawBytes): string {
  if (!DIFFERS_IN_GO.test(text)) return JSON.stringify(text)
  const out = new TextBuilder()
  let flushed = 0
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (isHighSurrogate(code) && isLowSurrogate(text.charCodeAt(at + 1))) {
      at++
      continue
    }
    const isLone = isHighSurrogate(code) || isLowSurrogate(code)
    const written = isLone ? escapeOfLone(code, rawBytes) : escapeOf(code)
    if (written === undefined) continue
    out.add(text.slice(flushed, at) + written)
    flushed = at + 1
  }
  return `"${out.text()}${text.slice(flushed)}"`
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
