import { type ByteString, fromText, toText } from '../bytes/byte-string.js'
import { countText } from './count-text.js'

/** Invisible characters, including bidirectional controls. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}\p{Co}\p{Cn}]/u
const ESCAPE = /\\(?:x([0-9a-f]{2})|\\)/gi
/** A backslash that needs no escaping: what follows it is printable and does not form an escape. */
const LONE_BACKSLASH = /^\\(?!x[0-9a-f]{2})(?:[\x20-\x5b\x5d-\x7e]|$)/i
/** One UTF-8 character, or a byte that does not start one. */
export const CHARACTER =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: any byte can be in a key.
  /[\x00-\x7f]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\s\S]/g

/** Writes each byte as `\xff`. */
export const escaped = (bytes: ByteString): string =>
  Array.from(bytes, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`).join('')

/**
 * Formats a key as one line in which every byte is visible: `\xff` for an unprintable byte, `\\`
 * for a backslash that would otherwise start an escape. `keyOfName` is the inverse.
 */
export function nameOfKey(key: ByteString): string {
  const text = toText(key)
  if (text !== undefined && !INVISIBLE.test(text) && !text.includes('\\')) return text
  return key.replace(CHARACTER, (bytes, at: number) => {
    if (bytes === '\\') return LONE_BACKSLASH.test(key.slice(at, at + 4)) ? bytes : '\\\\'
    const character = toText(bytes)
    return character === undefined || INVISIBLE.test(character) ? escaped(bytes) : character
  })
}

/** Parses a key that a user typed, resolving escapes. */
export function keyOfName(name: string): ByteString {
  let key = ''
  let from = 0
  for (const match of name.matchAll(ESCAPE)) {
    key += fromText(name.slice(from, match.index))
    key += match[1] === undefined ? '\\' : String.fromCharCode(Number.parseInt(match[1], 16))
    from = match.index + match[0].length
  }
  return key + fromText(name.slice(from))
}

/** The most keys that a message or a dialog names. */
export const LISTED_KEYS_MAX = 5

/** The first few keys for a message: `a, b, c, d, e and 7 more`. */
export function keyListText(keys: readonly ByteString[], count = keys.length): string {
  const listed = keys.slice(0, LISTED_KEYS_MAX).map(nameOfKey).join(', ')
  const rest = count - LISTED_KEYS_MAX
  return rest > 0 ? `${listed} and ${countText(rest)} more` : listed
}
