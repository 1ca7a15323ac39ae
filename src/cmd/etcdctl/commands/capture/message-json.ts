/** Converts messages to and from editable JSON: bytes become strings, and defaults are omitted. */

import { isBytes } from '../../../../base/any-realm.js'
import { bytesFromText, textFromBytes } from '../../../../base/bytes/byte-text.js'
import type { Codec, Field } from '../../../../wire/codec.js'

type Table = Pick<Codec<unknown, unknown>, 'fields'>
export type PlainMessage = Readonly<Record<string, unknown>>

const isDefault = (field: Field<unknown>, value: unknown): boolean => {
  if (value === undefined) return true
  if (field.presence === 'explicit') return false
  if (Array.isArray(value) || isBytes(value)) return value.length === 0
  return (
    value === '' || value === 0 || value === 0n || value === false || value === field.names?.[0]
  )
}

function plainValue(field: Field<unknown>, value: unknown): unknown {
  if (isBytes(value)) return textFromBytes(value)
  if (typeof value === 'bigint') return String(value)
  const table = field.message?.()
  return table === undefined ? value : plainOf(table, value)
}

export function plainOf({ fields }: Table, message: unknown): PlainMessage {
  const values = message as PlainMessage
  const shown = Object.entries(fields).filter(([name, field]) => !isDefault(field, values[name]))
  return Object.fromEntries(
    shown.map(([name, field]) => {
      const value = values[name]
      return [
        name,
        Array.isArray(value)
          ? value.map((one) => plainValue(field, one))
          : plainValue(field, value),
      ]
    }),
  )
}

/** The JSON type of a field's values. */
function expectedOf({ scalar }: Field<unknown>): 'string' | 'boolean' | 'number' | 'object' {
  switch (scalar) {
    case 'message':
      return 'object'
    case 'bool':
      return 'boolean'
    case 'counter':
    case 'signedCounter':
    case 'uint32':
    case 'int32':
      return 'number'
    default:
      return 'string'
  }
}

/** Whether `plain` is an id, which JSON holds as a decimal string. */
export const isId = (plain: unknown): boolean =>
  typeof plain === 'string' && /^-?\d{1,20}$/.test(plain)

/** The error for a field whose value is not `expected`, such as "a list". */
export function invalidField(name: string, expected: string, plain: unknown): Error {
  // JSON.stringify prints Infinity as null.
  const shown = typeof plain === 'number' ? String(plain) : JSON.stringify(plain)
  return new Error(`expected "${name}" to be ${expected}, got ${shown}`)
}

function valueFrom(name: string, field: Field<unknown>, plain: unknown): unknown {
  const expected = expectedOf(field)
  if (plain === null || typeof plain !== expected) {
    throw invalidField(name, `${expected === 'object' ? 'an' : 'a'} ${expected}`, plain)
  }
  if (expected === 'number' && !Number.isSafeInteger(plain)) {
    throw invalidField(name, 'a whole number', plain)
  }
  if (plain !== 'UNKNOWN' && field.names?.includes(plain as string) === false) {
    throw invalidField(name, `one of ${field.names.join(', ')}`, plain)
  }
  if (field.scalar === 'bytes') return bytesFromText(plain as string)
  if (field.scalar === 'id' || field.scalar === 'signedId') {
    if (isId(plain)) return BigInt(plain as string)
    throw invalidField(name, 'a whole number', plain)
  }
  const table = field.message?.()
  return table === undefined ? plain : messageFrom(table, plain as PlainMessage)
}

/** The inverse of `plainOf`. Throws an Error that names the invalid field. */
export function messageFrom(
  table: Pick<Codec<unknown, unknown>, 'fields' | 'create'>,
  plain: PlainMessage,
): unknown {
  const read = Object.entries(plain).map(([name, value]) => {
    const field = Object.hasOwn(table.fields, name) ? table.fields[name] : undefined
    if (field === undefined) throw new Error(`unknown field "${name}"`)
    if (field.presence !== 'repeated') return [name, valueFrom(name, field, value)]
    if (!Array.isArray(value)) throw invalidField(name, 'a list', value)
    return [name, value.map((one) => valueFrom(name, field, one))]
  })
  return table.create(Object.fromEntries(read))
}
