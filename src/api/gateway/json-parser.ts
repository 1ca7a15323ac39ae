/**
 * A JSON parser with the behaviour and error texts of Go's encoding/json, which gateway clients
 * see. It builds no tree, so its memory does not grow with the number of values. Input is latin1,
 * one character per byte, so that invalid UTF-8 is handled as in Go.
 */

import { isUtf8 } from 'node:buffer'

/**
 * A scalar value, or the start of an array or object. Numbers stay strings, to keep 64 bits; `at`
 * is the position of the value.
 */
export type JsonNode = { readonly at: number } & (
  | { readonly kind: 'null' }
  | { readonly kind: 'bool'; readonly value: boolean }
  | { readonly kind: 'number'; readonly text: string }
  | JsonString
  | { readonly kind: 'array' }
  | { readonly kind: 'object' }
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
  readonly name: string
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

/** JSON.parse builds a tree, which can take 30 times the size of its input. */
const PARSED_WHOLE_LENGTH_MAX = 64 * 1024

/**
 * Fast path for the common request: one small object of ASCII strings without escapes. JSON.parse
 * is several times faster, but reports no positions. Returns `undefined` for any other input,
 * including malformed JSON.
 */
export function objectOfStrings(text: string): Readonly<Record<string, string>> | undefined {
  if (text.length > PARSED_WHOLE_LENGTH_MAX || text.includes('\\') || !isAscii(text))
    return undefined
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch {
    // JsonReader will report the error with Go's text.
    return undefined
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) return undefined
  const strings = parsed as Readonly<Record<string, string>>
  for (const name in strings) if (typeof strings[name] !== 'string') return undefined
  return strings
}

/**
 * A pull parser for consecutive JSON values. After `value` has returned an array or an object, the
 * caller must read its contents with `hasItem` or `member`, or pass it to `skipContents`. All
 * methods throw JsonError.
 */
export class JsonReader {
  readonly text: string
  /** The position of the next token, or of the whitespace before it. */
  position: number
  /** Open arrays and objects. */
  #depth = 0
  /** Whether the last token opened an array or an object. */
  #isAtStart = false

  constructor(text: string, position = 0) {
    this.text = text
    this.position = position
  }

  /** Whether anything but whitespace is left. */
  hasValue(): boolean {
    this.#skip(SPACE)
    return this.position < this.text.length
  }

  /** Moves to the next item of the open array. At its end, closes it and returns false. */
  hasItem(): boolean {
    return this.#hasMore(']', 'after array element')
  }

  /** Reads the next name of the open object. At its end, closes it and returns `undefined`. */
  member(): JsonMember | undefined {
    if (!this.#hasMore('}', 'after object key:value pair')) return undefined
    if (this.#peek() !== '"') this.#fail('looking for beginning of object key string')
    const { at, raw, value: name } = this.#string()
    if (this.#peek() !== ':') this.#fail('after object key')
    this.position++
    return { at, raw, name }
  }

  /** Checks the syntax of the rest of an array or object. Does nothing for a scalar. */
  skipContents({ kind }: JsonNode): void {
    if (kind === 'array') while (this.hasItem()) this.skipContents(this.value())
    else if (kind === 'object') while (this.member() !== undefined) this.skipContents(this.value())
  }

  #hasMore(closing: string, context: string): boolean {
    const next = this.#peek()
    const isAtStart = this.#isAtStart
    this.#isAtStart = false
    if (next === closing) {
      this.position++
      this.#depth--
      return false
    }
    if (isAtStart) return true
    if (next !== ',') this.#fail(context)
    this.position++
    return true
  }

  #skip(pattern: RegExp): void {
    pattern.lastIndex = this.position
    pattern.test(this.text)
    this.position = pattern.lastIndex
  }

  /** The next character after any whitespace. */
  #peek(): string {
    if (this.text.charCodeAt(this.position) <= LAST_SPACE) this.#skip(SPACE)
    return this.#current()
  }

  #current(): string {
    if (this.position >= this.text.length) throw new JsonTruncated(UNEXPECTED_EOF)
    return this.text.charAt(this.position)
  }

  #fail(context: string): never {
    throw new JsonError(`invalid character ${quoteCharacter(this.#current())} ${context}`)
  }

  /** Reads the next scalar, or opens the next array or object. */
  value(): JsonNode {
    const first = this.#peek()
    if (this.#depth > DEPTH_MAX) this.#fail('exceeded max depth')
    const at = this.position
    switch (first) {
      case '{':
        return this.#open('object')
      case '[':
        return this.#open('array')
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

  #open(kind: 'array' | 'object'): JsonNode {
    this.#depth++
    this.#isAtStart = true
    return { kind, at: this.position++ }
  }

  #string(): JsonString & { at: number } {
    const at = this.position
    const start = ++this.position
    const end = this.text.indexOf('"', start)
    const plain = this.text.slice(start, Math.max(start, end))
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
    const raw = this.text.slice(start, this.position)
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
    if (this.text.charAt(this.position) === '.') {
      this.position++
      this.#digits('after decimal point in numeric literal')
    }
    if (/[eE]/.test(this.text.charAt(this.position))) {
      this.position++
      if (/[+-]/.test(this.#current())) this.position++
      this.#digits('in exponent of numeric literal')
    }
    return { kind: 'number', at: start, text: this.text.slice(start, this.position) }
  }

  #digits(context: string): void {
    if (!/[0-9]/.test(this.#current())) this.#fail(context)
    this.#skip(DIGITS)
  }
}
