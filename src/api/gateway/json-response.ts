/**
 * Converts responses to JSON as Go's protojson does, with the .proto field names. It reads the
 * encoded bytes field by field, which is faster than decoding a message object first.
 */
import { invariant } from '../../base/invariant.js'
import { encodeBase64 } from '../../runtime/base64.js'
import type { Field } from '../../wire/codec.js'
import { Reader } from '../../wire/reader.js'
import { quoteJson } from './error-responses.js'
import { jsonFieldsOf } from './json-names.js'
import type { MessageTable } from './json-request.js'

/** A field with its precomputed JSON fragments. */
interface ResponseField {
  readonly field: Field<unknown>
  readonly label: string
  /**
   * The JSON of the default value, which is omitted; `undefined` if the field is always written.
   */
  readonly zero: string | undefined
  /** The last id formatted. Most responses repeat the cluster id and the member id. */
  id: bigint
  idText: string
}

/** The fields of each message, indexed by field number. */
const responseFields = new WeakMap<MessageTable['fields'], readonly (ResponseField | undefined)[]>()

/**
 * Converts an encoded message to JSON. Zero values are omitted, except in a oneof. The bytes must
 * come from an encoder: only repeated fields occur twice, and their items are contiguous.
 */
export function messageText(table: MessageTable, bytes: Uint8Array): string {
  return textUpTo(table, new Reader(bytes), bytes.length)
}

function fieldsOf(table: MessageTable): readonly (ResponseField | undefined)[] {
  const found = responseFields.get(table.fields)
  if (found !== undefined) return found
  const fields: ResponseField[] = []
  for (const { name, field } of jsonFieldsOf(table)) {
    const zero = field.presence === 'implicit' ? zeroText(field) : undefined
    fields[field.number] = { field, label: `"${name}":`, zero, id: 0n, idText: '"0"' }
  }
  responseFields.set(table.fields, fields)
  return fields
}

function zeroText({ scalar, names }: Field<unknown>): string {
  switch (scalar) {
    case 'bytes':
    case 'string':
    case 'text':
      return '""'
    case 'bool':
      return 'false'
    case 'uint32':
    case 'int32':
      return '0'
    case 'enum':
      return `"${names?.[0]}"`
    default:
      return '"0"'
  }
}

function textUpTo(table: MessageTable, reader: Reader, end: number): string {
  const text = fieldsText(fieldsOf(table), reader, end, '{', undefined)
  return openList === undefined ? `${text}}` : `${text}]}`
}

/** The repeated field that the last `fieldsText` left open. Returning a pair would be slower. */
let openList: ResponseField | undefined

/** Appends to `start`, which begins with a brace. `openBefore` is the array that it leaves open. */
function fieldsText(
  fields: readonly (ResponseField | undefined)[],
  reader: Reader,
  end: number,
  start: string,
  openBefore: ResponseField | undefined,
): string {
  let out = start
  let list = openBefore
  while (reader.position < end) {
    const tag = reader.tag()
    const known = fields[tag >>> 3]
    if (known === undefined) {
      reader.skip(tag, end)
      continue
    }
    const text = valueText(known, reader, end)
    if (text === known.zero) continue
    if (known === list) {
      out += `,${text}`
      continue
    }
    if (list !== undefined) out += ']'
    if (out.length > 1) out += ','
    out += known.label
    list = known.field.presence === 'repeated' ? known : undefined
    out += list === undefined ? text : `[${text}`
  }
  openList = list
  return out
}

/** Placeholder for earlier chunks. It is longer than a brace, so the next field gets a comma. */
const BEFORE = '{ '

/** A message whose opening brace has been written, but not its closing brace. */
interface OpenMessage {
  readonly fields: readonly (ResponseField | undefined)[]
  /** Offset of its end in the whole encoding. */
  readonly end: number
  /** The array that its last field left open. */
  list: ResponseField | undefined
  isEmpty: boolean
}

const closingText = ({ list }: OpenMessage): string => (list === undefined ? '}' : ']}')

/** Converts an encoded message to JSON, chunk by chunk. */
export class ChunkedJsonEncoder {
  /** The innermost open message, and those around it. */
  #message: OpenMessage
  readonly #parents: OpenMessage[] = []
  /** Bytes of all earlier chunks. */
  #offset = 0
  /** The outermost opening brace, until it is written. */
  #start = '{'

  constructor(table: MessageTable) {
    const end = Number.POSITIVE_INFINITY
    this.#message = { fields: fieldsOf(table), end, list: undefined, isEmpty: true }
  }

  /** Converts the next chunk, which must end between two fields, possibly of a nested message. */
  add(bytes: Uint8Array): string {
    const reader = new Reader(bytes)
    let out = ''
    for (;;) {
      const message = this.#message
      if (this.#offset + reader.position === message.end) {
        out += closingText(message)
        this.#message = this.#parents.pop() as OpenMessage
        continue
      }
      if (reader.position === bytes.length) break
      const end = Math.min(bytes.length, message.end - this.#offset)
      const wholeEnd = endOfWholeFields(message, reader, end)
      out += this.#wholeFieldsText(reader, wholeEnd)
      if (wholeEnd < end) out += this.#openNested(reader)
    }
    this.#offset += bytes.length
    // If all fields were zero, the opening brace goes with the next chunk.
    return out === '' ? '' : this.#takeStart() + out
  }

  /** The text that closes the message. */
  end(): string {
    return this.#takeStart() + closingText(this.#message)
  }

  #takeStart(): string {
    const start = this.#start
    this.#start = ''
    return start
  }

  #wholeFieldsText(reader: Reader, end: number): string {
    const message = this.#message
    const start = message.isEmpty ? '{' : BEFORE
    const text = fieldsText(message.fields, reader, end, start, message.list).slice(start.length)
    message.list = openList
    message.isEmpty &&= text === ''
    return text
  }

  /** Begins a message field that continues in the next chunk. */
  #openNested(reader: Reader): string {
    const parent = this.#message
    const known = parent.fields[reader.tag() >>> 3]
    const table = known?.field.message?.()
    invariant(known !== undefined && table !== undefined, 'only a message field spans chunks')
    const length = reader.uint32()
    const isRepeated = known.field.presence === 'repeated'
    const separator = `${parent.list === undefined ? '' : ']'}${parent.isEmpty ? '' : ','}`
    const text =
      known === parent.list ? ',{' : `${separator}${known.label}${isRepeated ? '[{' : '{'}`
    parent.list = isRepeated ? known : undefined
    parent.isEmpty = false
    this.#parents.push(parent)
    const end = this.#offset + reader.position + length
    this.#message = { fields: fieldsOf(table), end, list: undefined, isEmpty: true }
    return text
  }
}

const CHUNK_BYTES = 32 * 1024

/** Like `messageText`, in chunks of whole fields. */
export function* chunkedText(table: MessageTable, bytes: Uint8Array): Generator<string> {
  const encoder = new ChunkedJsonEncoder(table)
  const reader = new Reader(bytes)
  for (let start = 0; start < bytes.length; start = reader.position) {
    const end = Math.min(start + CHUNK_BYTES, bytes.length)
    while (reader.position < end) reader.skip(reader.tag(), bytes.length)
    yield encoder.add(bytes.subarray(start, reader.position))
  }
  yield encoder.end()
}

/** Set while `chunkSizes` converts a chunk: the bytes of base64 that were left out. */
let omittedBytes: number | undefined

/** The sizes of the chunks of `chunkedText` in UTF-8. It does not encode keys and values. */
export function* chunkSizes(table: MessageTable, bytes: Uint8Array): Generator<number> {
  const chunks = chunkedText(table, bytes)
  for (;;) {
    let size: number
    try {
      omittedBytes = 0
      const { done, value } = chunks.next()
      if (done) return
      size = Buffer.byteLength(value) + omittedBytes
    } finally {
      omittedBytes = undefined
    }
    yield size
  }
}

/** The offset of the first field that extends beyond `end`, or `end`. The reader does not move. */
function endOfWholeFields({ fields }: OpenMessage, reader: Reader, end: number): number {
  const start = reader.position
  let wholeEnd = start
  while (wholeEnd < end) {
    const tag = reader.tag()
    if (fields[tag >>> 3]?.field.scalar === 'message') {
      const length = reader.uint32()
      reader.position += length
    } else reader.skip(tag, end)
    if (reader.position > end) break
    wholeEnd = reader.position
  }
  reader.position = start
  return wholeEnd
}

function valueText(known: ResponseField, reader: Reader, end: number): string {
  const { field } = known
  switch (field.scalar) {
    case 'message': {
      const table = field.message?.()
      invariant(table !== undefined, 'a message field has a codec')
      const length = reader.length(end)
      return textUpTo(table, reader, reader.position + length)
    }
    case 'bytes': {
      const length = reader.length(end)
      const start = reader.position
      reader.position += length
      if (omittedBytes !== undefined && length > 0) {
        omittedBytes += 4 * Math.ceil(length / 3) - 1
        return '"="'
      }
      return `"${encodeBase64(reader.bytesIn, start, reader.position)}"`
    }
    case 'string':
    case 'text':
      return quoteJson(reader[field.scalar](end))
    case 'bool':
    case 'uint32':
    case 'int32':
      return String(reader[field.scalar]())
    case 'enum': {
      const number = reader.int32()
      const name = field.names?.[number]
      return name === undefined ? String(number) : `"${name}"`
    }
    case 'id': {
      const id = reader.id()
      if (id !== known.id) {
        known.id = id
        known.idText = `"${id}"`
      }
      return known.idText
    }
    default:
      return `"${reader[field.scalar]()}"`
  }
}
