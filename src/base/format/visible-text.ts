/** Makes keys and names safe to print: a terminal shows them and interprets nothing. */

/** Controls, bidirectional and zero-width marks, line separators, and lone surrogates. */
const invisible = (): RegExp => /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu
const PRINTABLE_ASCII = /^[ -~]*$/
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\t': '\\t', '\n': '\\n', '\r': '\\r' }

const hex = (code: number, digits: number): string => code.toString(16).padStart(digits, '0')

/** `\uXXXX` for each UTF-16 code unit. */
const unicodeEscape = (character: string): string =>
  character
    .split('')
    .map((unit) => `\\u${hex(unit.charCodeAt(0), 4)}`)
    .join('')

function escapeOf(character: string): string {
  const code = character.charCodeAt(0)
  if (code < 0x80) return SHORT_ESCAPES[character] ?? `\\x${hex(code, 2)}`
  // An invalid UTF-8 byte, as `textFromBytes` represents it.
  return code >= 0xdc80 && code <= 0xdcff ? `\\x${hex(code - 0xdc00, 2)}` : unicodeEscape(character)
}

/** Replaces each invisible character with the result of `replace`. */
export const replaceInvisible = (text: string, replace: (character: string) => string): string =>
  PRINTABLE_ASCII.test(text) ? text : text.replace(invisible(), replace)

/** One line with invisible characters escaped: `\n`, `\x1b`, `\u202e`. Idempotent. */
export const visibleText = (text: string): string => replaceInvisible(text, escapeOf)

/** `JSON.stringify`, which also escapes the invisible characters that JSON allows in strings. */
export const visibleJson = (value: unknown): string =>
  replaceInvisible(JSON.stringify(value), unicodeEscape)
