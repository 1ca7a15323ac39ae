import { jsonFieldsOf } from '../../../api/gateway/json-names.js'
import type { OutputBuffer } from '../../../cli/output-buffer.js'
import type { Printable } from '../../../cli/printable.js'
import type { Codec } from '../../../wire/codec.js'
import { Writer } from '../../../wire/writer.js'
import { writeStructJson } from './go-struct-json.js'

/**
 * Encodes a message one field, or one element of a list, at a time. The result equals the encoding
 * of the whole message, because the API has no field that is written when it is absent.
 */
export function writeProtobuf<Init>(
  out: OutputBuffer,
  codec: Codec<unknown, Init>,
  message: Init,
): void {
  const writer = new Writer()
  const write = (part: unknown): void => {
    codec.write(part as Init, writer)
    out.bytes(writer.buffer, 0, writer.position)
    writer.position = 0
  }
  for (const { key, field } of jsonFieldsOf(codec)) {
    const value = (message as Readonly<Record<string, unknown>>)[key]
    if (field.presence !== 'repeated') {
      write({ [key]: value })
      continue
    }
    const list: unknown[] = []
    const part = { [key]: list }
    for (const item of (value ?? []) as Iterable<unknown>) {
      list[0] = item
      write(part)
    }
  }
}

/**
 * Output for a single API message, whose lists may be any iterables. The JSON and protobuf formats
 * are derived from its codec.
 */
export function messageOutput<Value>(
  codec: Codec<Value, Value>,
  message: Value,
  renderers: Pick<Printable, 'simple' | 'fields' | 'table'>,
): Printable {
  return {
    ...renderers,
    json: () => (out) => {
      writeStructJson(out, codec, message)
      out.text('\n')
    },
    protobuf: () => (out) => writeProtobuf(out, codec, message),
  }
}
