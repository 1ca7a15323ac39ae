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
  type JsonNode,
  JsonReader,
  JsonTruncated,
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
 * Encodes the next JSON value of the reader. Throws JsonError with Go's error text if it is
 * malformed or does not match the schema. The result is a view of a shared buffer, valid until the
 * next request is encoded.
 */
export function encodeNextShared(table: MessageTable, reader: JsonReader): Uint8Array {
  shared.reset()
  const node = reader.value()
  try {
    // protojson rejects `null`, but the gateway of etcd 3.5 took it as an empty request.
    if (node.kind !== 'null') writeMessage(table, node, reader, shared)
  } catch (error) {
    if (error instanceof JsonTruncated) throw error
    // Go checks the syntax of the whole request first.
    const whole = new JsonReader(reader.text, node.at)
    whole.skipContents(whole.value())
    if (!(error instanceof SchemaMismatch)) throw error
    throw new JsonError(`proto: ${withPosition(error, reader.text.slice(node.at, error.at))}`)
  }
  return shared.view()
}

/** Like `encodeNextShared`, for the first value of `text`. An empty text is an empty request. */
export function encodeRequestShared(table: MessageTable, text: string): Uint8Array {
  const strings = objectOfStrings(text)
  shared.reset()
  if (strings !== undefined && maybeWriteStrings(table, strings, shared)) return shared.view()
  const reader = new JsonReader(text)
  return reader.hasValue() ? encodeNextShared(table, reader) : new Uint8Array(0)
}

/** Returns false for anything unusual, which is left to JsonReader and its error positions. */
function maybeWriteStrings(
  table: MessageTable,
  strings: Readonly<Record<string, string>>,
  writer: Writer,
): boolean {
  const fields = jsonFieldsByName(table)
  for (const name in strings) {
    const known = fields.get(name)
    if (known === undefined) continue
    const { field } = known
    const isPlain = field.presence === 'implicit' && field.oneof === undefined
    if (!isPlain || (name !== known.name && known.name in strings)) return false
    const value = strings[name] ?? ''
    const node = { kind: 'string', at: 0, value, raw: value, isWellFormed: true } as const
    try {
      if (!writeScalar(field, node, writer, false)) return false
    } catch (error) {
      if (error instanceof JsonError) return false
      throw error
    }
  }
  return true
}

/** Adds the line and column, which Go counts from the start of the request. */
function withPosition({ message }: SchemaMismatch, before: string): string {
  let line = 1
  let column = 1
  for (const character of Buffer.from(before, 'latin1').toString()) {
    if (character === '\n') line++
    column = character === '\n' ? 1 : column + 1
  }
  const position = `(line ${line}:${column})`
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

/** A member that has been written: its spelling, and where its bytes are in the writer. */
interface WrittenMember {
  readonly name: string
  readonly isNull: boolean
  start: number
  end: number
}

function writeMessage(
  table: MessageTable,
  node: JsonNode,
  reader: JsonReader,
  writer: Writer,
): void {
  if (node.kind !== 'object') throw unexpected(node)
  const fields = jsonFieldsByName(table)
  const written = new Map<JsonField, WrittenMember>()
  for (let member = reader.member(); member !== undefined; member = reader.member()) {
    const { at, raw, name } = member
    const known = fields.get(name)
    const value = reader.value()
    if (known === undefined) {
      reader.skipContents(value)
      continue
    }
    const earlier = written.get(known)
    if (earlier !== undefined) {
      if (earlier.name !== name) throw new SchemaMismatch(at, `duplicate field ${quoted(raw)}`)
      // Of two members with the same spelling the last one counts, as with JSON.parse.
      written.delete(known)
      erase(earlier, written.values(), writer)
    }
    const { oneof } = known.field
    const isNull = value.kind === 'null'
    if (!isNull && oneof !== undefined && isOneofSet(oneof, written)) {
      const group = `${table.name}.${schemaName(table.name, oneof)}`
      throw new SchemaMismatch(at, `error parsing ${quoted(raw)}, oneof ${group} is already set`)
    }
    const start = writer.position
    if (!isNull) writeMember(known, value, reader, writer)
    written.set(known, { name, isNull, start, end: writer.position })
  }
}

function isOneofSet(oneof: string, written: ReadonlyMap<JsonField, WrittenMember>): boolean {
  for (const [{ field }, { isNull }] of written) if (field.oneof === oneof && !isNull) return true
  return false
}

function erase(
  { start, end }: WrittenMember,
  others: Iterable<WrittenMember>,
  writer: Writer,
): void {
  writer.buffer.copyWithin(start, end, writer.position)
  writer.position -= end - start
  for (const other of others) {
    if (other.start < end) continue
    other.start -= end - start
    other.end -= end - start
  }
}

function writeMember(known: JsonField, value: JsonNode, reader: JsonReader, writer: Writer): void {
  const { presence } = known.field
  if (presence !== 'repeated') writeField(known, value, reader, writer, presence === 'explicit')
  else if (value.kind !== 'array') throw unexpected(value)
  else while (reader.hasItem()) writeField(known, reader.value(), reader, writer, true)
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
function writeField(
  known: JsonField,
  node: JsonNode,
  reader: JsonReader,
  writer: Writer,
  keepsZero: boolean,
): void {
  const { field, jsonName } = known
  if (field.scalar !== 'message') {
    const isValid =
      field.scalar === 'bytes' && node.kind === 'array'
        ? writeByteList(field, reader, writer, keepsZero)
        : writeScalar(field, node, writer, keepsZero)
    if (isValid) return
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
  writeMessage(table, node, reader, writer)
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
    case 'bytes':
      if (node.kind !== 'string') return false
      if (node.value === '' && !keepsZero) return true
      writer.uint32(number * 8 + LENGTH)
      return writeBase64(node.value, writer)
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
function writeByteList(
  { number }: Field<unknown>,
  reader: JsonReader,
  writer: Writer,
  keepsZero: boolean,
): boolean {
  const fieldStart = writer.position
  writer.uint32(number * 8 + LENGTH)
  const start = writer.open()
  let count = 0
  for (; reader.hasItem(); count++) {
    const item = reader.value()
    const byte = item.kind === 'number' ? Number(item.text) : -1
    if (!Number.isInteger(byte) || byte < 0 || byte > 255) return false
    writer.byte(byte)
  }
  if (count === 0 && !keepsZero) writer.position = fieldStart
  else writer.close(start)
  return true
}
