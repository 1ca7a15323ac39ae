import { textFromBytes } from '../../../base/bytes/byte-text.js'

const SHORT_ESCAPES: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  '\\': 0x5c,
  "'": 0x27,
  '"': 0x22,
}
/** One token of a double-quoted string: a byte escape, a character escape, or plain text. */
const TOKEN = new RegExp(
  [
    /\\x([0-9a-fA-F]{2})/,
    /\\([0-3][0-7]{2})/,
    /\\u([0-9a-fA-F]{4})/,
    /\\U([0-9a-fA-F]{8})/,
    /\\([abfnrtv\\'"])/,
    /([^\\"\n]+)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gy',
)

/**
 * Decodes a Go string literal in double quotes or backquotes. Returns undefined if it is invalid.
 */
export function goUnquote(literal: string): string | undefined {
  const raw = /^`([^`]*)`$/.exec(literal)?.[1]
  if (raw !== undefined) return raw
  if (!/^".*"$/s.test(literal) || literal.length < 2) return undefined
  const inside = literal.slice(1, -1)
  const parts: Uint8Array[] = []
  let end = 0
  for (const match of inside.matchAll(TOKEN)) {
    const [all, hex, octal, short, long, letter, plain] = match
    end = match.index + all.length
    const character = short ?? long
    const byte = letter === undefined ? Number.parseInt(hex ?? octal ?? '', hex ? 16 : 8) : -1
    if (plain !== undefined) parts.push(Buffer.from(plain))
    else if (character !== undefined) {
      const code = Number.parseInt(character, 16)
      if (code > 0x10ffff) return undefined
      parts.push(Buffer.from(String.fromCodePoint(code)))
    } else parts.push(Uint8Array.of(letter === undefined ? byte : (SHORT_ESCAPES[letter] ?? 0)))
  }
  return end === inside.length ? textFromBytes(Buffer.concat(parts)) : undefined
}

const WORD = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\s]\S*[^'"\s]?/g

/** Splits an input line into unquoted words. Returns undefined if a quoted word is invalid. */
export function wordsOfLine(line: string): readonly string[] | undefined {
  const words: string[] = []
  for (const [word] of line.matchAll(WORD)) {
    const read = word.startsWith("'")
      ? word.slice(1, -1)
      : word.startsWith('"')
        ? goUnquote(word)
        : word
    if (read === undefined) return undefined
    words.push(read)
  }
  return words
}

/** Whether the line has an unterminated quote, whose content would be split into separate words. */
export const hasOpenQuote = (line: string): boolean => line.replace(WORD, '').trim() !== ''
