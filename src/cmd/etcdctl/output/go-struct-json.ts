/**
 * Encodes responses as Go's encoding/json encodes etcd's API structs: numbers are unquoted, enums
 * are numeric, and a oneof is an object keyed by the name of its field.
 */

import { jsonFieldsOf } from '../../../api/gateway/json-names.js'
import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { quoteGo } from '../../../base/format/go-json.js'
import { invariant } from '../../../base/invariant.js'
import type { OutputBuffer } from '../../../cli/output-buffer.js'
import { outputBytes } from '../../../cli/printable.js'
import type { Codec, Field } from '../../../wire/codec.js'
import { writeBytesJson } from './byte-encodings.js'

type Table = Pick<Codec<unknown, unknown>, 'name' | 'fields'>

const capitalised = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1)

export const isEmptyList = (items: Iterable<unknown>): boolean =>
  items[Symbol.iterator]().next().done === true

function isZero(field: Field<unknown>, value: unknown): boolean {
  if (value === undefined) return true
  if (field.presence === 'repeated') return isEmptyList(value as Iterable<unknown>)
  if (field.scalar === 'bytes') return (value as Uint8Array).length === 0
  if (field.scalar === 'enum') return value === field.names?.[0]
  return value === '' || value === 0 || value === 0n || value === false
}

function scalarJson(field: Field<unknown>, value: unknown): string {
  if (field.scalar === 'enum') return String(field.names?.indexOf(value as string) ?? 0)
  return typeof value === 'string' ? quoteGo(value) : String(value)
}

function writeValue(out: OutputBuffer, field: Field<unknown>, value: unknown): void {
  if (field.scalar === 'message') {
    const table = field.message?.()
    invariant(table !== undefined, 'a message field has a codec')
    writeStructJson(out, table, value)
  } else if (field.scalar === 'bytes') writeBytesJson(out, value as Uint8Array)
  else out.text(scalarJson(field, value))
}

/** A JSON array, whose elements `writeItem` writes. */
export function writeJsonList<Item>(
  out: OutputBuffer,
  items: Iterable<Item>,
  writeItem: (item: Item) => void,
): void {
  out.text('[')
  let separator = ''
  for (const item of items) {
    out.text(separator)
    separator = ','
    writeItem(item)
  }
  out.text(']')
}

/** Writes name and value of each field that is not zero. Returns whether there was one. */
export function writeStructMembers(out: OutputBuffer, table: Table, message: unknown): boolean {
  const values = message as Readonly<Record<string, unknown>>
  let hasMembers = false
  for (const { key, name, field } of jsonFieldsOf(table)) {
    const value = values[key]
    if (isZero(field, value)) continue
    out.text(hasMembers ? ',"' : '"')
    hasMembers = true
    if (field.oneof !== undefined) out.text(`${capitalised(field.oneof)}":{"`)
    out.text(name)
    out.text('":')
    if (field.presence !== 'repeated') writeValue(out, field, value)
    else writeJsonList(out, value as Iterable<unknown>, (item) => writeValue(out, field, item))
    if (field.oneof !== undefined) out.text('}')
  }
  return hasMembers
}

/** A message as a JSON object. */
export function writeStructJson(out: OutputBuffer, table: Table, message: unknown): void {
  out.text('{')
  writeStructMembers(out, table, message)
  out.text('}')
}

/** Like `writeStructJson`, for a small message. */
export const structJson = (table: Table, message: unknown): string =>
  textFromBytes(outputBytes((out) => writeStructJson(out, table, message)))
