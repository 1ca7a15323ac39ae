/**
 * Query strings and form bodies read as Go's net/url does, with its error texts: clients of the v2
 * API see them as the cause of error 210.
 */
import {
  bytesFromText,
  textFromBytes,
  textFromBytesInSlices,
} from '../../../base/bytes/byte-text.js'
import { runAtOnce, type SlicedWork } from '../../../base/scheduling/sliced-work.js'
import { bufferText } from './buffer-text.js'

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

const SPACE = 0x20
const PERCENT = 0x25
const PLUS = 0x2b
/** Pairs in a form, as in Go. Each takes far more time and memory than its bytes. */
const PARAMETERS_MAX = 10_000
/** A slice decodes about this many bytes, or this many pairs. */
const SLICE_BYTES = 64 * 1024
const SLICE_PAIRS = 256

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

/** The value of an ASCII hex digit, or -1. */
function hexDigit(code = 0): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30
  const lower = code | 0x20
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1
}

/**
 * Decodes percent escapes, and turns each `+` into the byte `plus`. Invalid UTF-8 is preserved by
 * `textFromBytes`. If an escape is malformed, returns its bytes, as Go names them in its error.
 */
export function decodeEscapes(bytes: Buffer, plus = PLUS): string | Buffer {
  const out = Buffer.allocUnsafe(bytes.length)
  const length = unescapeInto(out, bytes, plus)
  return typeof length === 'number' ? bufferText(out, 0, length) : length
}

/** Returns the number of bytes written, or the malformed escape. */
function unescapeInto(out: Buffer, bytes: Buffer, plus: number): number | Buffer {
  let length = 0
  for (let at = 0; at < bytes.length; at++) {
    let byte = bytes[at] ?? 0
    if (byte === PERCENT) {
      byte = (hexDigit(bytes[at + 1]) << 4) | hexDigit(bytes[at + 2])
      if (byte < 0) return bytes.subarray(at, at + 3)
      at += 2
    } else if (byte === PLUS) byte = plus
    out[length++] = byte
  }
  return length
}

const escapeProblem = (bytes: Buffer): string =>
  `invalid URL escape "${[...textFromBytes(bytes)].map(quotedCharacter).join('')}"`

const hasEscapes = (latin1: string): boolean => latin1.includes('%') || latin1.includes('+')

/** Decodes a name or a value, which is at `start` of `query` and is `latin1` as a string. */
function decodeComponent(query: Buffer, start: number, latin1: string): string | Buffer {
  const end = start + latin1.length
  if (!hasEscapes(latin1)) return bufferText(query, start, end)
  return decodeEscapes(query.subarray(start, end), SPACE)
}

/** Like `decodeComponent`, for a long one. */
function* decodeInSlices(
  query: Buffer,
  start: number,
  latin1: string,
): SlicedWork<string | Buffer> {
  const bytes = query.subarray(start, start + latin1.length)
  if (!hasEscapes(latin1)) return yield* textFromBytesInSlices(bytes)
  const out = Buffer.allocUnsafe(bytes.length)
  let length = 0
  for (let from = 0; from < bytes.length; ) {
    let to = from + SLICE_BYTES
    // A slice does not end inside an escape. One that is malformed ends the decoding anyway.
    if (bytes[to - 2] === PERCENT || bytes[to - 1] === PERCENT)
      to += bytes[to - 1] === PERCENT ? 2 : 1
    const written = unescapeInto(out.subarray(length), bytes.subarray(from, to), SPACE)
    if (typeof written !== 'number') return written
    length += written
    from = to
    yield
  }
  return yield* textFromBytesInSlices(out.subarray(0, length))
}

/** Adds one pair unless `form` has its name. Returns the malformed escape, if there is one. */
function addPair(form: Form, name: string | Buffer, value: string | Buffer): Buffer | undefined {
  if (typeof name !== 'string') return name
  if (typeof value !== 'string') return value
  if (!form.has(name)) form.set(name, value)
  return undefined
}

/**
 * Adds the parameters of `query` that `form` does not have yet. Returns Go's error text when any of
 * them is malformed; those that are well formed are added all the same. No value retains `query`.
 */
export const addGoQuery = (form: Form, query: Buffer): string | undefined =>
  runAtOnce(addGoQueryInSlices(form, query))

/** Like `addGoQuery`. The query must not change between the slices. */
export function* addGoQueryInSlices(form: Form, query: Buffer): SlicedWork<string | undefined> {
  // A short string is searched much faster than a Buffer.
  const latin1 = query.toString('latin1')
  let problem: string | undefined
  let sliceStart = 0
  for (let from = 0, count = 0; from < latin1.length; count++) {
    if (count === PARAMETERS_MAX) return 'number of URL query parameters exceeded limit'
    const end = latin1.indexOf('&', from)
    const pair = end === -1 ? latin1.slice(from) : latin1.slice(from, end)
    if (pair.includes(';')) problem = 'invalid semicolon separator in query'
    else if (pair !== '') {
      const found = pair.indexOf('=')
      const equals = found === -1 ? pair.length : found
      const [name, value] = [pair.slice(0, equals), pair.slice(equals + 1)]
      const valueStart = from + equals + 1
      const malformed =
        pair.length <= SLICE_BYTES
          ? addPair(
              form,
              decodeComponent(query, from, name),
              decodeComponent(query, valueStart, value),
            )
          : addPair(
              form,
              yield* decodeInSlices(query, from, name),
              yield* decodeInSlices(query, valueStart, value),
            )
      if (malformed !== undefined) problem ??= escapeProblem(malformed)
    }
    from += pair.length + 1
    if ((count + 1) % SLICE_PAIRS !== 0 && from - sliceStart < SLICE_BYTES) continue
    sliceStart = from
    yield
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
