import { isBytes } from '../base/any-realm.js'
import type { Codec, Field } from './codec.js'

/** Fields that must never be logged. */
const SECRETS = new Set(['password', 'hashedPassword', 'simpleToken'])
/** Long enough for a few keys. A transaction with thousands is truncated. */
const TEXT_MAX = 4096

/** A field's name in the schema: `rangeEnd` is `range_end`; `ID` and `memberID` stay. */
const schemaName = (name: string): string =>
  name.replace(/[A-Z][a-z]/g, (pair, at: number) => (at === 0 ? pair : `_${pair.toLowerCase()}`))

/** Quotes bytes, escaping those outside printable ASCII in octal. Omits what would be truncated. */
function quoted(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes.subarray(0, TEXT_MAX)) {
    if (byte === 0x22 || byte === 0x5c) text += `\\${String.fromCharCode(byte)}`
    else if (byte >= 0x20 && byte < 0x7f) text += String.fromCharCode(byte)
    else text += `\\${byte.toString(8).padStart(3, '0')}`
  }
  return `"${text}"`
}

const isDefault = (field: Field<unknown>, value: unknown): boolean =>
  value === 0 ||
  value === 0n ||
  value === '' ||
  value === false ||
  (field.names !== undefined && value === field.names[0]) ||
  (isBytes(value) && value.length === 0)

function fieldText(name: string, field: Field<unknown>, value: unknown): string {
  if (field.message !== undefined)
    return `${schemaName(name)}:<${fieldsText(field.message(), value)}> `
  if (isBytes(value)) {
    if (name === 'value') return `value_size:${value.length} `
    return `${schemaName(name)}:${quoted(value)} `
  }
  const shown =
    typeof value === 'string' && field.names === undefined ? JSON.stringify(value) : value
  return `${schemaName(name)}:${String(shown)} `
}

function fieldsText(codec: Codec<unknown, unknown>, message: unknown): string {
  const values = message as Readonly<Record<string, unknown>>
  let text = ''
  for (const [name, field] of Object.entries(codec.fields)) {
    if (text.length > TEXT_MAX) break
    const value = values[name]
    if (value === undefined || SECRETS.has(name)) continue
    if (Array.isArray(value)) {
      for (const each of value) if (text.length <= TEXT_MAX) text += fieldText(name, field, each)
    } else if (field.presence === 'explicit' || !isDefault(field, value))
      text += fieldText(name, field, value)
  }
  return text
}

/**
 * A message in protobuf's text format on one line, as etcd logs requests: with sizes instead of
 * values, without passwords or tokens, and truncated to a few thousand characters.
 */
export function compactText<Value, Init>(codec: Codec<Value, Init>, message: Value): string {
  const text = fieldsText(codec as Codec<unknown, unknown>, message)
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text
}
