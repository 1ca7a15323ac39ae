/**
 * Encodes responses as Go's encoding/json encodes etcd's API structs: numbers are unquoted, enums
 * are numeric, and a oneof is an object keyed by the name of its field.
 */

import { jsonFieldsOf } from '../../../api/gateway/json-names.js'
import { isBytes } from '../../../base/any-realm.js'
import { quoteGo } from '../../../base/format/go-json.js'
import { invariant } from '../../../base/invariant.js'
import type { Codec, Field } from '../../../wire/codec.js'

type Table = Pick<Codec<unknown, unknown>, 'name' | 'fields'>

const capitalised = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1)

function isZero(field: Field<unknown>, value: unknown): boolean {
  if (Array.isArray(value) || isBytes(value)) return value.length === 0
  if (field.scalar === 'enum') return value === field.names?.[0]
  return value === undefined || value === '' || value === 0 || value === 0n || value === false
}

export const bytesJson = ({ buffer, byteOffset, byteLength }: Uint8Array): string =>
  `"${Buffer.from(buffer, byteOffset, byteLength).toString('base64')}"`

function valueJson(field: Field<unknown>, value: unknown): string {
  switch (field.scalar) {
    case 'message': {
      const table = field.message?.()
      invariant(table !== undefined, 'a message field has a codec')
      return structJson(table, value)
    }
    case 'bytes':
      return bytesJson(value as Uint8Array)
    case 'string':
    case 'text':
      return quoteGo(value as string)
    case 'enum':
      return String(field.names?.indexOf(value as string) ?? 0)
    default:
      return String(value)
  }
}

/** Name and value of each field that is not zero. */
export function structMembers(table: Table, message: unknown): readonly string[] {
  const values = message as Readonly<Record<string, unknown>>
  const members: string[] = []
  for (const { key, name, field } of jsonFieldsOf(table)) {
    const value = values[key]
    if (isZero(field, value)) continue
    if (field.oneof !== undefined) {
      const held = `{"${name}":${valueJson(field, value)}}`
      members.push(`"${capitalised(field.oneof)}":${held}`)
    } else if (field.presence === 'repeated') {
      const items = (value as readonly unknown[]).map((item) => valueJson(field, item))
      members.push(`"${name}":[${items.join(',')}]`)
    } else members.push(`"${name}":${valueJson(field, value)}`)
  }
  return members
}

export const structJson = (table: Table, message: unknown): string =>
  `{${structMembers(table, message).join(',')}}`
