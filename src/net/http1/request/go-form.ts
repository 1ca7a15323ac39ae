/**
 * Query strings and form bodies read as Go's net/url does, with its error texts: clients of the v2
 * API see them as the cause of error 210.
 */
import { bytesFromText, textFromBytes } from '../../../base/bytes/byte-text.js'
import { replaceEach } from '../../../base/format/text-builder.js'

/**
 * Parameters by name. Only the first value of a name counts. Most forms have a single parameter,
 * which is stored without a Map to save the allocation.
 */
export class Form {
  #name: string | undefined
  #value = ''
  /** All parameters but the first. */
  #more: Map<string, string> | undefined

  /** Number of distinct names. */
  get size(): number {
    return (this.#name === undefined ? 0 : 1) + (this.#more?.size ?? 0)
  }

  get(name: string): string | undefined {
    return name === this.#name ? this.#value : this.#more?.get(name)
  }

  has(name: string): boolean {
    return this.get(name) !== undefined
  }

  set(name: string, value: string): void {
    this.#name ??= name
    if (name === this.#name) this.#value = value
    else {
      this.#more ??= new Map()
      this.#more.set(name, value)
    }
  }
}

const PERCENT = 0x25
/** Distinct names in a form, each of which takes far more memory than its bytes. */
const PARAMETERS_MAX = 10_000

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\x07': '\\a',
  '\b': '\\b',
  '\t': '\\t',
  '\n': '\\n',
  '\v': '\\v',
  '\f': '\\f',
  '\r': '\\r',
}

/** One character as Go's `%q` formats it: unprintable characters and invalid bytes are escaped. */
function quotedCharacter(character: string): string {
  const short = SHORT_ESCAPES[character]
  if (short !== undefined) return short
  if (/[ \p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(character)) return character
  const [first = 0, ...more] = bytesFromText(character)
  if (more.length === 0) return `\\x${first.toString(16).padStart(2, '0')}`
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** The escape that Go names in its error, quoted: the percent sign and at most two bytes. */
function quotedEscape(text: string, at: number): string {
  const bytes = bytesFromText(text.slice(at, at + 3)).subarray(0, 3)
  return `"${[...textFromBytes(bytes)].map(quotedCharacter).join('')}"`
}

/** The position of the first `%` that is not followed by two hex digits, or -1. */
export function findBadEscape(text: string): number {
  return text.includes('%') ? text.search(/%(?![0-9a-fA-F]{2})/) : -1
}

/** Decodes well-formed percent escapes. Invalid UTF-8 is preserved by `textFromBytes`. */
export function decodeEscapes(text: string): string {
  if (!text.includes('%')) return text
  try {
    return decodeURIComponent(text)
  } catch {
    return decodeBytes(text)
  }
}

/** The value of an ASCII hex digit. */
const hexDigit = (code = 0): number => (code <= 0x39 ? code - 0x30 : (code | 0x20) - 0x57)

/** Decodes escapes that are not UTF-8, which decodeURIComponent rejects. */
function decodeBytes(text: string): string {
  const bytes = bytesFromText(text)
  const out = new Uint8Array(bytes.length)
  let length = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] ?? 0
    if (byte === PERCENT) {
      out[length++] = hexDigit(bytes[at + 1]) * 16 + hexDigit(bytes[at + 2])
      at += 2
    } else out[length++] = byte
  }
  return textFromBytes(out.subarray(0, length))
}

/**
 * Copies a string. A V8 substring retains its whole parent string, and a stored value may live for
 * years.
 */
export const detached = (text: string): string =>
  text.isWellFormed()
    ? Buffer.from(text, 'utf8').toString('utf8')
    : textFromBytes(bytesFromText(text))

type Unescaped =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'bad'; readonly reason: string }

function unescapeQuery(text: string): Unescaped {
  const bad = findBadEscape(text)
  if (bad !== -1) {
    return { kind: 'bad', reason: `invalid URL escape ${quotedEscape(text, bad)}` }
  }
  const spaced = text.includes('+') ? replaceEach(text, /\+/g, () => ' ') : text
  return { kind: 'text', text: decodeEscapes(spaced) }
}

/**
 * Adds the parameters of `query` that `form` does not have yet. Returns Go's error text when any of
 * them is malformed; those that are well formed are added all the same.
 */
export function addGoQuery(form: Form, query: string): string | undefined {
  let problem: string | undefined
  let from = 0
  while (from < query.length) {
    if (form.size > PARAMETERS_MAX) return 'number of URL query parameters exceeded limit'
    const end = query.indexOf('&', from)
    const pair = end === -1 ? query.slice(from) : query.slice(from, end)
    from = end === -1 ? query.length : end + 1
    if (pair === '') continue
    if (pair.includes(';')) {
      problem = 'invalid semicolon separator in query'
      continue
    }
    const equals = pair.indexOf('=')
    const key = unescapeQuery(equals === -1 ? pair : pair.slice(0, equals))
    if (key.kind === 'bad') {
      problem ??= key.reason
      continue
    }
    const value = unescapeQuery(equals === -1 ? '' : pair.slice(equals + 1))
    if (value.kind === 'bad') {
      problem ??= value.reason
      continue
    }
    if (!form.has(key.text)) form.set(key.text, value.text)
  }
  return problem
}

const TRUE = new Set(['1', 't', 'T', 'TRUE', 'true', 'True'])
const FALSE = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False'])

/** As Go's strconv.ParseBool; `undefined` = not a boolean. */
export function parseGoBool(text: string): boolean | undefined {
  if (TRUE.has(text)) return true
  return FALSE.has(text) ? false : undefined
}

const UINT64_MAX = (1n << 64n) - 1n
/** A number with at most this many digits is below 2^53. */
const SAFE_DIGITS = 15

/** As Go's strconv.ParseUint(text, 10, 64); `undefined` = not such a number. */
export function parseGoUint64(text: string): bigint | undefined {
  if (!/^[0-9]+$/.test(text)) return undefined
  if (text.length <= SAFE_DIGITS) return BigInt(Number(text))
  const value = BigInt(text)
  return value <= UINT64_MAX ? value : undefined
}
