/**
 * A JSON parser with the behaviour and error texts of Go's encoding/json, which gateway clients
 * see. Input is latin1, one character per byte, so that invalid UTF-8 is handled as in Go.
 */

import { isUtf8 } from 'node:buffer'

/** A parsed value. Numbers stay strings, to keep 64 bits; `at` is the position of the value. */
export type JsonNode = { readonly at: number } & (
  | { readonly kind: 'null' }
  | { readonly kind: 'bool'; readonly value: boolean }
  | { readonly kind: 'number'; readonly text: string }
  | JsonString
  | { readonly kind: 'array'; readonly items: readonly JsonNode[] }
  | { readonly kind: 'object'; readonly members: ReadonlyMap<string, JsonMember> }
)

interface JsonString {
  readonly kind: 'string'
  readonly value: string
  /** The source text between the quotes. */
  readonly raw: string
  /** False if `raw` has invalid UTF-8 or a lone surrogate; `value` has U+FFFD in its place. */
  readonly isWellFormed: boolean
}

export interface JsonMember {
  /** The position of the member's name. */
  readonly at: number
  /** The source text of the name, between the quotes. */
  readonly raw: string
  readonly value: JsonNode
}

/** Malformed or unexpected JSON. The message is Go's. */
export class JsonError extends Error {
  override readonly name = 'JsonError'
}

/** The input ended inside a value; more input could complete it. */
export class JsonTruncated extends JsonError {}

/** Go's error text for truncated input. */
export const UNEXPECTED_EOF = 'unexpected EOF'

/** Go allows 10,000. Only transactions nest, and no request needs more than a few levels. */
const DEPTH_MAX = 1000

const SPACE = /[ \t\r\n]*/y
const PLAIN = /[ !#-[\]-\xff]*/y
const DIGITS = /[0-9]*/y
const HEX = /[0-9a-fA-F]/
/** Characters that make a string need decoding. */
const NOT_PLAIN = /[^ !#-[\]-\x7f]/
/** The highest code of a whitespace character. */
const LAST_SPACE = 0x20

const QUOTED_CHARACTERS: Readonly<Record<string, string>> = {
  "'": "'\\''",
  '\\': "'\\\\'",
  '\x07': "'\\a'",
  '\b': "'\\b'",
  '\f': "'\\f'",
  '\n': "'\\n'",
  '\r': "'\\r'",
  '\t': "'\\t'",
  '\v': "'\\v'",
}

function quoteCharacter(character: string): string {
  const known = QUOTED_CHARACTERS[character]
  if (known !== undefined) return known
  const code = character.charCodeAt(0)
  const isUnprintable = code < 0x20 || (code >= 0x7f && code <= 0xa0) || code === 0xad
  if (!isUnprintable) return `'${character}'`
  const hex = code.toString(16).padStart(code < 0x80 ? 2 : 4, '0')
  return code < 0x80 ? `'\\x${hex}'` : `'\\u${hex}'`
}

const isAscii = (text: string): boolean => Buffer.byteLength(text) === text.length

/**
 * Fast path for the common request: one object of ASCII strings without escapes. JSON.parse is
 * several times faster, but reports no positions, so `at` is always 0. Returns `undefined` for any
 * other input, including malformed JSON.
 */
export function objectOfStrings(text: string): JsonNode | undefined {
  if (text.includes('\\') || !isAscii(text)) return undefined
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch {
    // JsonReader will report the error with Go's text.
    return undefined
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) return undefined
  const members = new Map<string, JsonMember>()
  const strings = parsed as Readonly<Record<string, unknown>>
  for (const name in strings) {
    const value = strings[name]
    if (typeof value !== 'string') return undefined
    const node = { kind: 'string', at: 0, value, raw: value, isWellFormed: true } as const
    members.set(name, { at: 0, raw: name, value: node })
  }
  return { kind: 'object', at: 0, members }
}

/** Parses consecutive JSON values from a string. */
export class JsonReader {
  /** The position of the next value, or of the whitespace before it. */
  position = 0
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  /** The next value; `undefined` if only whitespace is left. Throws JsonError. */
  next(): JsonNode | undefined {
    this.#skip(SPACE)
    return this.position === this.#text.length ? undefined : this.#value(0)
  }

  #skip(pattern: RegExp): void {
    pattern.lastIndex = this.position
    pattern.test(this.#text)
    this.position = pattern.lastIndex
  }

  /** The next character after any whitespace. */
  #peek(): string {
    if (this.#text.charCodeAt(this.position) <= LAST_SPACE) this.#skip(SPACE)
    return this.#current()
  }

  #current(): string {
    if (this.position >= this.#text.length) throw new JsonTruncated(UNEXPECTED_EOF)
    return this.#text.charAt(this.position)
  }

  #fail(context: string): never {
    throw new JsonError(`invalid character ${quoteCharacter(this.#current())} ${context}`)
  }

  #value(depth: number): JsonNode {
    const first = this.#peek()
    if (depth > DEPTH_MAX) this.#fail('exceeded max depth')
    const at = this.position
    switch (first) {
      case '{':
        return this.#object(depth)
      case '[':
        return this.#array(depth)
      case '"':
        return this.#string()
      case 't':
        this.#literal('true')
        return { kind: 'bool', at, value: true }
      case 'f':
        this.#literal('false')
        return { kind: 'bool', at, value: false }
      case 'n':
        this.#literal('null')
        return { kind: 'null', at }
      default:
        return this.#number()
    }
  }

  #literal(word: string): void {
    for (let at = 0; at < word.length; at++, this.position++) {
      const expected = word.charAt(at)
      if (this.#current() !== expected) this.#fail(`in literal ${word} (expecting '${expected}')`)
    }
  }

  #object(depth: number): JsonNode {
    const members = new Map<string, JsonMember>()
    const start = this.position++
    if (this.#peek() === '}') {
      this.position++
      return { kind: 'object', at: start, members }
    }
    for (;;) {
      if (this.#peek() !== '"') this.#fail('looking for beginning of object key string')
      const at = this.position
      const { value: name, raw } = this.#string()
      if (this.#peek() !== ':') this.#fail('after object key')
      this.position++
      members.set(name, { at, raw, value: this.#value(depth + 1) })
      const after = this.#peek()
      if (after !== ',' && after !== '}') this.#fail('after object key:value pair')
      this.position++
      if (after === '}') return { kind: 'object', at: start, members }
    }
  }

  #array(depth: number): JsonNode {
    const items: JsonNode[] = []
    const at = this.position++
    if (this.#peek() === ']') {
      this.position++
      return { kind: 'array', at, items }
    }
    for (;;) {
      items.push(this.#value(depth + 1))
      const after = this.#peek()
      if (after !== ',' && after !== ']') this.#fail('after array element')
      this.position++
      if (after === ']') return { kind: 'array', at, items }
    }
  }

  #string(): JsonString & { at: number } {
    const at = this.position
    const start = ++this.position
    const end = this.#text.indexOf('"', start)
    const plain = this.#text.slice(start, Math.max(start, end))
    // The common case, which includes the longest strings: base64 values.
    if (end >= 0 && !NOT_PLAIN.test(plain)) {
      this.position = end + 1
      return { kind: 'string', at, value: plain, raw: plain, isWellFormed: true }
    }
    let hasEscapes = false
    for (;;) {
      this.#skip(PLAIN)
      const stop = this.#current()
      if (stop === '"') break
      if (stop !== '\\') this.#fail('in string literal')
      hasEscapes = true
      this.#escape()
    }
    const raw = this.#text.slice(start, this.position)
    this.position++
    const bytes = Buffer.from(raw, 'latin1')
    const text = bytes.toString('utf8')
    const value = hasEscapes ? String(JSON.parse(`"${text}"`)) : text
    const isWellFormed = value.isWellFormed() && isUtf8(bytes)
    return { kind: 'string', at, value: value.toWellFormed(), raw, isWellFormed }
  }

  #escape(): void {
    this.position++
    const escaped = this.#current()
    if (!'bfnrt\\/"u'.includes(escaped)) this.#fail('in string escape code')
    this.position++
    if (escaped !== 'u') return
    for (let digits = 0; digits < 4; digits++, this.position++) {
      if (!HEX.test(this.#current())) this.#fail('in \\u hexadecimal character escape')
    }
  }

  #number(): JsonNode {
    const start = this.position
    const isNegative = this.#current() === '-'
    if (isNegative) this.position++
    if (this.#current() === '0') this.position++
    else this.#digits(isNegative ? 'in numeric literal' : 'looking for beginning of value')
    if (this.#text.charAt(this.position) === '.') {
      this.position++
      this.#digits('after decimal point in numeric literal')
    }
    if (/[eE]/.test(this.#text.charAt(this.position))) {
      this.position++
      if (/[+-]/.test(this.#current())) this.position++
      this.#digits('in exponent of numeric literal')
    }
    return { kind: 'number', at: start, text: this.#text.slice(start, this.position) }
  }

  #digits(context: string): void {
    if (!/[0-9]/.test(this.#current())) this.#fail(context)
    this.#skip(DIGITS)
  }
}
