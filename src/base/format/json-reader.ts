/** Reads JSON from chunks of UTF-8, and holds no more of it than one string. */
import { joinBytes } from '../bytes/join-bytes.js'
import { latin1FromBytes } from '../bytes/latin1.js'
import type { SlicedWork } from '../scheduling/sliced-work.js'

/** Maximum nesting depth of parsed JSON. Members nest three deep; Go's own limit is 10,000. */
export const JSON_DEPTH_MAX = 64

const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d]
const END = -1
/** Strings of at least this many bytes are passed to `OnLongString`. */
const LONG_BYTES_MIN = 1024
/** The longest number. */
const WORD_LENGTH_MAX = 64
const INTEGER = /^-?(?:0|[1-9]\d*)$/

const NO_BYTES: Uint8Array = new Uint8Array(0)
const utf8 = new TextDecoder()

const isSpace = (byte: number): boolean =>
  byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09

/** Whether the byte cannot be part of a number, `true`, `false` or `null`. */
const endsWord = (byte: number): boolean =>
  byte <= QUOTE || byte === COMMA || byte === CLOSE_LIST || byte === CLOSE_OBJECT

/** Returns the string to use instead of `text`. `literal` is its JSON, valid during the call. */
export type OnLongString = (text: string, literal: Uint8Array) => string

/** A cursor over one document. Its methods throw SyntaxError where `JSON.parse` would. */
export class JsonReader {
  readonly #chunks: Iterator<Uint8Array>
  #bytes = NO_BYTES
  #at = 0
  /** The size of the chunks before the current one. */
  #offset = 0
  #isPauseDue = false
  /** Whether the last token opened an object or a list. */
  #isAtStart = false

  /** A chunk needs to stay valid only until the next is requested. */
  constructor(chunks: Iterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.iterator]()
  }

  /** True once after each chunk, so that the caller can yield. */
  takePause(): boolean {
    const isDue = this.#isPauseDue
    this.#isPauseDue = false
    return isDue
  }

  /** Enters the next value if it is an object. Call `nextName` until it has ended. */
  enterObject(): boolean {
    return this.#enter(OPEN_OBJECT)
  }

  /** The name of the object's next member, whose value must be read next; undefined at its end. */
  nextName(): string | undefined {
    if (!this.#hasElement(CLOSE_OBJECT)) return undefined
    if (this.#peek() !== QUOTE) throw this.#unexpected()
    const name = this.#string()
    if (this.#peek() !== COLON) throw this.#unexpected()
    this.#at++
    return name
  }

  /** Enters the next value if it is a list. Call `hasItem` until it has ended. */
  enterList(): boolean {
    return this.#enter(OPEN_LIST)
  }

  /** Whether the list has another item, which must be read next. */
  hasItem(): boolean {
    return this.#hasElement(CLOSE_LIST)
  }

  /** Whether the next value is neither an object nor a list. */
  get isAtScalar(): boolean {
    const byte = this.#peek()
    return byte !== OPEN_OBJECT && byte !== OPEN_LIST
  }

  /** Reads a string, a number, a boolean or null. */
  scalar(onLongString?: OnLongString): unknown {
    return this.#peek() === QUOTE ? this.#string(onLongString) : JSON.parse(this.#word())
  }

  /** Like `scalar`, but an integer is a bigint. */
  exactScalar(): string | number | bigint | boolean | null {
    if (this.#peek() === QUOTE) return this.#string()
    const word = this.#word()
    return INTEGER.test(word) ? BigInt(word) : JSON.parse(word)
  }

  /** Reads any value that nests at most JSON_DEPTH_MAX deep. Objects have no prototype. */
  *value(onLongString?: OnLongString, depth = 0): SlicedWork<unknown> {
    if (this.takePause()) yield
    if (this.isAtScalar) return this.scalar(onLongString)
    if (depth >= JSON_DEPTH_MAX) throw new SyntaxError('the JSON is nested too deeply')
    if (this.enterList()) {
      const list: unknown[] = []
      while (this.hasItem()) list.push(yield* this.value(onLongString, depth + 1))
      return list
    }
    this.enterObject()
    const members: Record<string, unknown> = Object.create(null)
    for (let name = this.nextName(); name !== undefined; name = this.nextName())
      members[name] = yield* this.value(onLongString, depth + 1)
    return members
  }

  /** Checks that nothing follows. */
  end(): void {
    if (this.#peek() !== END) throw this.#unexpected()
  }

  #enter(open: number): boolean {
    if (this.#peek() !== open) return false
    this.#at++
    this.#isAtStart = true
    return true
  }

  /** Consumes the comma before an element, or the end of its object or list. */
  #hasElement(close: number): boolean {
    const byte = this.#peek()
    const isFirst = this.#isAtStart
    this.#isAtStart = false
    if (isFirst && byte !== close) return true
    if (byte !== close && byte !== COMMA) throw this.#unexpected()
    this.#at++
    return byte === COMMA
  }

  /** The text of a number, `true`, `false` or `null`, not yet validated. */
  #word(): string {
    let word = ''
    for (let byte = this.#byte(); !endsWord(byte); byte = this.#byte()) {
      if (word.length >= WORD_LENGTH_MAX) throw this.#unexpected()
      word += String.fromCharCode(byte)
      this.#at++
    }
    if (word === '') throw this.#unexpected()
    return word
  }

  #string(onLongString?: OnLongString): string {
    const bytes = this.#bytes
    const start = this.#at + 1
    const stop = Math.min(bytes.length, start + LONG_BYTES_MIN)
    // Most strings are short and plain ASCII.
    for (let at = start; at < stop; at++) {
      const byte = bytes[at] as number
      if (byte === QUOTE) {
        this.#at = at + 1
        return latin1FromBytes(new Uint8Array(bytes.buffer, bytes.byteOffset + start, at - start))
      }
      if (byte < 0x20 || byte > 0x7f || byte === BACKSLASH) break
    }
    const literal = this.#literal()
    const text: string = JSON.parse(utf8.decode(literal))
    return literal.length < LONG_BYTES_MIN ? text : (onLongString?.(text, literal) ?? text)
  }

  /** The JSON of the string at the cursor, with its quotes. */
  #literal(): Uint8Array {
    const parts: Uint8Array[] = []
    let start = this.#at
    let at = start + 1
    for (;;) {
      const bytes = this.#bytes
      while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1
      if (at < bytes.length) break
      parts.push(new Uint8Array(bytes.subarray(start)))
      at -= bytes.length
      start = 0
      if (!this.#nextChunk()) throw this.#unexpected()
    }
    this.#at = at + 1
    const last = this.#bytes.subarray(start, this.#at)
    return parts.length === 0 ? last : joinBytes([...parts, last])
  }

  /** Skips white space, and returns the byte at the cursor. */
  #peek(): number {
    let byte = this.#byte()
    for (; isSpace(byte); byte = this.#byte()) this.#at++
    return byte
  }

  #byte(): number {
    while (this.#at >= this.#bytes.length) if (!this.#nextChunk()) return END
    return this.#bytes[this.#at] as number
  }

  #nextChunk(): boolean {
    const next = this.#chunks.next()
    this.#offset += this.#bytes.length
    this.#isPauseDue = this.#offset > 0
    this.#bytes = next.done === true ? NO_BYTES : next.value
    this.#at = 0
    return next.done !== true
  }

  #unexpected(): SyntaxError {
    const found = this.#bytes === NO_BYTES ? 'end' : 'character'
    return new SyntaxError(`unexpected ${found} of JSON at offset ${this.#offset + this.#at}`)
  }
}
