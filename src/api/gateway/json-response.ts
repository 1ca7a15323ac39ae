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

/** Converts an encoded message to JSON, chunk by chunk. */
export class ChunkedJsonEncoder {
  readonly #fields: readonly (ResponseField | undefined)[]
  #list: ResponseField | undefined
  #isEmpty = true

  constructor(table: MessageTable) {
    this.#fields = fieldsOf(table)
  }

  /** Converts the next chunk, which must consist of whole fields. */
  add(bytes: Uint8Array): string {
    const start = this.#isEmpty ? '{' : BEFORE
    const text = fieldsText(this.#fields, new Reader(bytes), bytes.length, start, this.#list)
    this.#list = openList
    if (!this.#isEmpty) return text.slice(BEFORE.length)
    // If all fields were zero, the opening brace goes with the next chunk.
    this.#isEmpty = text.length === 1
    return this.#isEmpty ? '' : text
  }

  /** The text that closes the message. */
  end(): string {
    return `${this.#isEmpty ? '{' : ''}${this.#list === undefined ? '' : ']'}}`
  }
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
