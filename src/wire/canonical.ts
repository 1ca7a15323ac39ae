/**
 * The canonical encoding of a proto3 message: known fields only, in ascending order, each once,
 * without default values, and with the shortest varints.
 *
 * Only this encoding means the same to every version of etcd. For example, 3.5 and 3.6 read an
 * explicit empty `range_end` as "all keys from here on", and keep the last part of a split
 * operation where 3.7 merges the parts.
 */
import { invariant } from '../base/invariant.js'
import type { Codec, Field } from './codec.js'
import { Reader } from './reader.js'
import { Writer } from './writer.js'

type Schema = Pick<Codec<unknown>, 'fields'>

/**
 * What the encoder needs to know about a field. All rules have the same object shape, which keeps
 * the hot loop fast.
 */
interface Rule {
  readonly tag: number
  readonly scalar: Field<unknown>['scalar']
  readonly presence: Field<unknown>['presence']
  readonly oneof: string | undefined
  readonly nested: Rules | undefined
}

/** A message's fields, indexed by number. */
type Rules = readonly (Rule | undefined)[]

/** The start and end offsets of values in the input, as consecutive pairs. */
type Spans = number[]

/** The fields of a message. The parts of a split message field are merged as they are read. */
type Values = Map<Rule, Spans | Values>

const LENGTH_DELIMITED = 2
const VARINT_BYTES_MAX = 10
const DELIMITED: readonly Rule['scalar'][] = ['bytes', 'string', 'text', 'message']

const isDelimited = ({ tag }: Rule): boolean => (tag & 7) === LENGTH_DELIMITED

function rulesOf({ fields }: Schema, known: Map<Schema['fields'], Rules>): Rules {
  const found = known.get(fields)
  if (found !== undefined) return found
  const rules: Rule[] = []
  known.set(fields, rules)
  for (const { number, scalar, presence, oneof, message } of Object.values(fields)) {
    const wireType = DELIMITED.includes(scalar) ? LENGTH_DELIMITED : 0
    const isPacked = presence === 'repeated' && wireType === 0
    invariant(!isPacked && !scalar.endsWith('int32'), 'the field has a supported type')
    const nested = message && rulesOf(message(), known)
    rules[number] = { tag: number * 8 + wireType, scalar, presence, oneof, nested }
  }
  return rules
}

/**
 * Returns a function that converts a message to its canonical encoding, with the meaning that etcd
 * 3.7 gives it. Canonical input is returned as it is. The input must have been decoded without an
 * error, which also limits its depth. Cost: linear in the input.
 */
export function canonicalEncoder(schema: Schema): (encoded: Uint8Array) => Uint8Array {
  const rules = rulesOf(schema, new Map())
  return (encoded) => {
    if (isCanonical(rules, new Reader(encoded), encoded.length)) return encoded
    const rewriter = new Rewriter(encoded)
    rewriter.prependMessage(rewriter.collect(rules, 0, encoded.length))
    return rewriter.result
  }
}

/** Whether the varint that was just read from `start` has no padding, and no bits beyond 64. */
function isShortest({ bytesIn, position }: Reader, start: number): boolean {
  const length = position - start
  const last = bytesIn[position - 1]
  return length === 1 || (length === VARINT_BYTES_MAX ? last === 1 : last !== 0)
}

/** An enum value above 127 counts as not canonical. Rewriting it is harmless. */
function isCanonical(rules: Rules, reader: Reader, end: number): boolean {
  let previous: Rule | undefined
  let oneof: string | undefined
  while (reader.position < end) {
    const tagStart = reader.position
    const rule = rules[reader.tag() >>> 3]
    if (rule === undefined || !isShortest(reader, tagStart)) return false
    if (rule === previous ? rule.presence !== 'repeated' : rule.tag < (previous?.tag ?? 0))
      return false
    if (oneof !== undefined && rule.oneof === oneof) return false
    if (!isCanonicalValue(rule, reader)) return false
    previous = rule
    oneof = rule.oneof ?? oneof
  }
  return true
}

function isCanonicalValue(rule: Rule, reader: Reader): boolean {
  const start = reader.position
  const number = reader.counter()
  if (!isShortest(reader, start) || (number === 0 && rule.presence === 'implicit')) return false
  if (rule.nested !== undefined) return isCanonical(rule.nested, reader, reader.position + number)
  if (isDelimited(rule)) reader.position += number
  return rule.scalar === 'bool' ? number <= 1 : rule.scalar !== 'enum' || number <= 127
}

const varint = new Writer(2 * VARINT_BYTES_MAX)

/** Writes from the end, so that the length of a nested message is known without moving it. */
class Rewriter {
  readonly #reader: Reader
  #output: Uint8Array
  #length = 0

  constructor(input: Uint8Array) {
    this.#reader = new Reader(input)
    this.#output = new Uint8Array(input.length)
  }

  get result(): Uint8Array {
    return this.#output.subarray(this.#output.length - this.#length)
  }

  prependMessage(values: Values): void {
    for (const [rule, value] of [...values].sort(([a], [b]) => b.tag - a.tag)) {
      if (value instanceof Map || rule.presence !== 'repeated') this.#prependField(rule, value)
      else while (value.length > 0) this.#prependField(rule, value.splice(-2))
    }
  }

  /** Merges the fields between two offsets into `values`. */
  collect(rules: Rules, start: number, end: number, values: Values = new Map()): Values {
    const reader = this.#reader
    reader.position = start
    while (reader.position < end) {
      const tag = reader.tag()
      const rule = rules[tag >>> 3]
      const afterTag = reader.position
      if (rule === undefined || !isDelimited(rule)) {
        reader.skip(tag, end)
        if (rule !== undefined) this.#add(values, rule, afterTag, reader.position)
      } else {
        const valueEnd = reader.length(end) + reader.position
        this.#add(values, rule, reader.position, valueEnd)
        reader.position = valueEnd
      }
    }
    return values
  }

  /** A later scalar replaces an earlier one, and a member of a oneof replaces the other members. */
  #add(values: Values, rule: Rule, start: number, end: number): void {
    const earlier = values.get(rule)
    if (earlier === undefined && rule.oneof !== undefined)
      for (const other of values.keys()) if (other.oneof === rule.oneof) values.delete(other)
    const isRepeated = rule.presence === 'repeated'
    if (isRepeated && Array.isArray(earlier)) earlier.push(start, end)
    else if (isRepeated || rule.nested === undefined) values.set(rule, [start, end])
    else values.set(rule, this.collect(rule.nested, start, end, earlier as Values | undefined))
  }

  #prependField(rule: Rule, value: Spans | Values): void {
    const [start = 0, end = 0] = value instanceof Map ? [] : value
    const lengthBefore = this.#length
    if (value instanceof Map) this.prependMessage(value)
    else if (rule.nested !== undefined) this.prependMessage(this.collect(rule.nested, start, end))
    else if (isDelimited(rule)) this.#prepend(this.#reader.bytesIn.subarray(start, end))
    const number = isDelimited(rule)
      ? BigInt(this.#length - lengthBefore)
      : this.#numberAt(start, rule)
    if (number === 0n && rule.presence === 'implicit') return
    varint.reset()
    varint.uint32(rule.tag)
    varint.id(number)
    this.#prepend(varint.view())
  }

  #numberAt(start: number, { scalar }: Rule): bigint {
    const reader = this.#reader
    reader.position = start
    if (scalar === 'bool') return BigInt(reader.bool())
    return scalar === 'enum' ? BigInt(reader.int32()) : reader.id()
  }

  #prepend(bytes: Uint8Array): void {
    const length = this.#length + bytes.length
    // A negative enum value grows from five bytes to ten.
    if (length > this.#output.length) {
      const grown = new Uint8Array(2 * length)
      grown.set(this.result, grown.length - this.#length)
      this.#output = grown
    }
    this.#output.set(bytes, this.#output.length - length)
    this.#length = length
  }
}
