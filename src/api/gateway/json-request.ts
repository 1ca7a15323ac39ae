/**
 * Converts JSON requests to protobuf by the rules of Go's protojson. It writes bytes instead of
 * building message objects, so that handlers see exactly what a gRPC client would send, including
 * 64-bit numbers and unknown enum values.
 */
import { exhaustive, invariant } from '../../base/invariant.js'
import type { Codec, Field } from '../../wire/codec.js'
import { Writer } from '../../wire/writer.js'
import { writeBase64 } from './json-base64.js'
import { type JsonField, jsonFieldsByName, schemaName } from './json-names.js'
import { INT32, INT64, type IntegerRange, integerOf, UINT32, UINT64 } from './json-numbers.js'
import {
  JsonError,
  type JsonMember,
  type JsonNode,
  JsonReader,
  objectOfStrings,
} from './json-parser.js'

/** The name and field table of a message's codec. */
export type MessageTable = Pick<Codec<unknown, unknown>, 'name' | 'fields'>

const VARINT = 0
const LENGTH = 2

/** Requests are encoded one at a time, so they share one buffer. */
const shared = new Writer()

/** Valid JSON that does not match the request's schema, and the position of the mismatch. */
class SchemaMismatch extends Error {
  readonly at: number

  constructor(at: number, message: string) {
    super(message)
    this.at = at
  }
}

/**
 * Encodes the request `node`, which was parsed from `text`. Throws JsonError with Go's error text
 * if it does not match the schema.
 */
export const encodeRequest = (table: MessageTable, node: JsonNode, text: string): Uint8Array =>
  encodeShared(table, node, text).slice()

/**
 * Encodes the first JSON value of `text`; an empty text is an empty request. The result is a view
 * of a shared buffer, valid until the next request is encoded.
 */
export function encodeRequestShared(table: MessageTable, text: string): Uint8Array {
  const strings = objectOfStrings(text)
  if (strings !== undefined) {
    try {
      return encodeShared(table, strings, text)
    } catch (error) {
      // Parse again with JsonReader, which reports the position of the error.
      if (!(error instanceof JsonError)) throw error
    }
  }
  return encodeShared(table, new JsonReader(text).next() ?? { kind: 'null', at: 0 }, text)
}

function encodeShared(table: MessageTable, node: JsonNode, text: string): Uint8Array {
  shared.reset()
  try {
    // protojson rejects `null`, but the gateway of etcd 3.5 took it as an empty request.
    if (node.kind !== 'null') writeMessage(table, node, shared)
  } catch (error) {
    if (!(error instanceof SchemaMismatch)) throw error
    throw new JsonError(`proto: ${withPosition(error, text.slice(node.at, error.at))}`)
  }
  return shared.view()
}

/** Adds the line and column, which Go counts from the start of the request. */
function withPosition({ message }: SchemaMismatch, before: string): string {
  const lines = Buffer.from(before, 'latin1').toString().split('\n')
  const column = [...(lines.at(-1) ?? '')].length + 1
  const position = `(line ${lines.length}:${column})`
  return message.startsWith(SYNTAX)
    ? `${SYNTAX} ${position}: ${message.slice(SYNTAX.length)}`
    : `${position}: ${message}`
}

const SYNTAX = 'syntax error'

const unexpected = (node: JsonNode): SchemaMismatch =>
  new SchemaMismatch(node.at, `${SYNTAX}unexpected token ${tokenOf(node)}`)

/** The first token of a value, for Go's error texts. */
function tokenOf(node: JsonNode): string {
  switch (node.kind) {
    case 'null':
      return 'null'
    case 'bool':
      return String(node.value)
    case 'number':
      return node.text
    case 'string':
      return quoted(node.raw)
    case 'array':
      return '['
    case 'object':
      return '{'
    default:
      return exhaustive(node)
  }
}

const quoted = (raw: string): string => `"${Buffer.from(raw, 'latin1')}"`

function writeMessage(table: MessageTable, node: JsonNode, writer: Writer): void {
  if (node.kind !== 'object') throw unexpected(node)
  const fields = jsonFieldsByName(table)
  const seen = new Set<JsonField | string>()
  for (const [name, member] of node.members) {
    const known = fields.get(name)
    if (known === undefined) continue
    if (seen.has(known))
      throw new SchemaMismatch(member.at, `duplicate field ${quoted(member.raw)}`)
    seen.add(known)
    if (member.value.kind === 'null') continue
    const { field } = known
    if (field.oneof !== undefined) {
      if (seen.has(field.oneof)) {
        const group = `${table.name}.${schemaName(table.name, field.oneof)}`
        const message = `error parsing ${quoted(member.raw)}, oneof ${group} is already set`
        throw new SchemaMismatch(member.at, message)
      }
      seen.add(field.oneof)
    }
    writeMember(known, member, writer)
  }
}

function writeMember(known: JsonField, { value }: JsonMember, writer: Writer): void {
  const { presence } = known.field
  if (presence !== 'repeated') writeField(known, value, writer, presence === 'explicit')
  else if (value.kind !== 'array') throw unexpected(value)
  else for (const item of value.items) writeField(known, item, writer, true)
}

/** The integer range of each field type. */
const INTEGERS: Readonly<Partial<Record<Field<unknown>['scalar'], IntegerRange>>> = {
  uint32: UINT32,
  int32: INT32,
  counter: UINT64,
  id: UINT64,
  signedCounter: INT64,
  signedId: INT64,
}

/** With `keepsZero`, the field is written even if it is zero. */
function writeField(known: JsonField, node: JsonNode, writer: Writer, keepsZero: boolean): void {
  const { field, jsonName } = known
  if (field.scalar !== 'message') {
    if (writeScalar(field, node, writer, keepsZero)) return
    const type = INTEGERS[field.scalar]?.type ?? (field.scalar === 'text' ? 'string' : field.scalar)
    throw new SchemaMismatch(
      node.at,
      `invalid value for ${type} field ${jsonName}: ${tokenOf(node)}`,
    )
  }
  const table = field.message?.()
  invariant(table !== undefined, 'a message field has a codec')
  writer.uint32(field.number * 8 + LENGTH)
  const start = writer.open()
  writeMessage(table, node, writer)
  writer.close(start)
}

/** Returns whether the value is valid for the field. */
function writeScalar(
  field: Field<unknown>,
  node: JsonNode,
  writer: Writer,
  keepsZero: boolean,
): boolean {
  const { scalar, number, names = [] } = field
  const writeNumber = (value: bigint | undefined): boolean => {
    if (value !== undefined && (value !== 0n || keepsZero)) {
      writer.uint32(number * 8 + VARINT)
      writer.id(BigInt.asUintN(64, value))
    }
    return value !== undefined
  }
  if (node.kind === 'string' && !node.isWellFormed) {
    throw new SchemaMismatch(node.at, `${SYNTAX}invalid UTF-8 in string`)
  }
  switch (scalar) {
    case 'bytes': {
      const given = node.kind === 'string' ? node.value : bytesOfNumbers(node)
      if (given === undefined || (given.length === 0 && !keepsZero)) return given !== undefined
      writer.uint32(number * 8 + LENGTH)
      if (typeof given === 'string') return writeBase64(given, writer)
      writer.bytes(given)
      return true
    }
    case 'string':
    case 'text':
      if (node.kind !== 'string') return false
      if (node.value === '' && !keepsZero) return true
      writer.uint32(number * 8 + LENGTH)
      writer.bytes(Buffer.from(node.value))
      return true
    case 'bool':
      return node.kind === 'bool' && writeNumber(node.value ? 1n : 0n)
    case 'enum': {
      if (node.kind !== 'string') return writeNumber(integerOf(node, INT32))
      // An unknown enum name, perhaps of a later version, is ignored like an unknown field.
      const known = names.indexOf(node.value)
      return known < 0 || writeNumber(BigInt(known))
    }
    default: {
      const range = INTEGERS[scalar]
      invariant(range !== undefined, 'all other fields are integers')
      return writeNumber(integerOf(node, range))
    }
  }
}

/** Bytes given as an array of numbers, which the gateway of etcd 3.5 accepted besides base64. */
function bytesOfNumbers(node: JsonNode): Uint8Array | undefined {
  if (node.kind !== 'array') return undefined
  const bytes = node.items.map((item) => (item.kind === 'number' ? Number(item.text) : -1))
  const areBytes = bytes.every((byte) => Number.isInteger(byte) && byte >= 0 && byte < 256)
  return areBytes ? Uint8Array.from(bytes) : undefined
}
