import { TextBuilder } from './text-builder.js'

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\u000b': '\\v',
  '"': '\\"',
  '\\': '\\\\',
}

const PLAIN = /^[ !#-[\]-~]*$/
/**
 * Whether Go considers the character printable; non-ASCII spaces are not. The regular expression is
 * compiled on first use, which takes a millisecond.
 */
const isVisible = (character: string): boolean =>
  /^[ -~\p{L}\p{M}\p{N}\p{P}\p{S}]$/u.test(character)
const hex = (code: number, digits: number): string => code.toString(16).padStart(digits, '0')

function escapeOf(code: number): string {
  if (code < 0x20 || code === 0x7f) return `\\x${hex(code, 2)}`
  // An invalid UTF-8 byte, as `textFromBytes` represents it.
  if (code >= 0xdc80 && code <= 0xdcff) return `\\x${hex(code - 0xdc00, 2)}`
  return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`
}

/** One character as it appears between the quotes of `goQuote`. */
export const goQuoteCharacter = (character: string): string =>
  SHORT_ESCAPES[character] ??
  (isVisible(character) ? character : escapeOf(character.codePointAt(0) ?? 0))

/** Go's `%q`: double quotes, with unprintable characters and invalid bytes escaped. */
export function goQuote(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`
  const quoted = new TextBuilder()
  for (const character of text) quoted.add(goQuoteCharacter(character))
  return `"${quoted.text()}"`
}
