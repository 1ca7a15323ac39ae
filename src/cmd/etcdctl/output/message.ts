import type { Printable } from '../../../cli/printable.js'
import type { Codec } from '../../../wire/codec.js'
import { structJson } from './go-struct-json.js'

/** Output for a single API message. The JSON and protobuf formats are derived from its codec. */
export function messageOutput<Value>(
  codec: Codec<Value, Value>,
  message: Value,
  renderers: Pick<Printable, 'simple' | 'fields' | 'table'>,
): Printable {
  return {
    ...renderers,
    json: () => `${structJson(codec, message)}\n`,
    protobuf: () => codec.encode(message),
  }
}
