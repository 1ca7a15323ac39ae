/**
 * Protobuf messages with values that typed codecs cannot hold: any bytes in a string, and any 64 bits in a number or an
 * enum. Strings and bytes have one character per byte, and numbers are signed decimal strings.
 */
import type { Codec } from '../../../src/wire/codec.js'
import { Reader } from '../../../src/wire/reader.js'
import { Writer } from '../../../src/wire/writer.js'

// biome-ignore lint/suspicious/noExplicitAny: the fields depend on a schema that is chosen at run time.
export type RawMessage = Record<string, any>
export type Schema = Pick<Codec<unknown>, 'fields' | 'name'>

export const isBytes = (scalar: string): boolean => ['bytes', 'string', 'text'].includes(scalar)

export function encodeRaw({ fields }: Schema, message: RawMessage): Buffer {
  const writer = new Writer()
  for (const [name, { number, scalar, message: nested }] of Object.entries(fields)) {
    for (const value of [message[name] ?? []].flat()) {
      const isVarint = nested === undefined && !isBytes(scalar)
      writer.uint32(number * 8 + (isVarint ? 0 : 2))
      if (isVarint) writer.id(BigInt.asUintN(64, BigInt(value)))
      else writer.bytes(nested ? encodeRaw(nested(), value) : Buffer.from(value, 'latin1'))
    }
  }
  return Buffer.from(writer.take())
}

export function decodeRaw({ fields }: Schema, bytes: Uint8Array): RawMessage {
  const reader = new Reader(bytes)
  const message: RawMessage = {}
  while (reader.position < bytes.length) {
    const tag = reader.tag()
    const [name = String(tag), field] =
      Object.entries(fields).find(([, { number }]) => number === tag >>> 3) ?? []
    const read = (tag & 7) === 0 ? reader.id() : Buffer.from(reader.bytes(bytes.length))
    let value: unknown
    if (typeof read === 'bigint') value = String(BigInt.asIntN(64, read))
    else value = field?.message ? decodeRaw(field.message(), read) : read.toString('latin1')
    message[name] = field?.presence === 'repeated' ? [...(message[name] ?? []), value] : value
  }
  return message
}
