import { isBytes } from '../base/any-realm.js'
import type { Codec } from '../wire/codec.js'

/** As in etcd's JSON gateway, 64-bit IDs become decimal strings and bytes become base64. */
function jsonOf(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  if (isBytes(value)) return Buffer.from(value).toString('base64')
  return Array.isArray(value) ? value.map(jsonOf) : value
}

const TO_JSON: PropertyDescriptor = {
  configurable: true,
  writable: true,
  value(this: object): object {
    return Object.fromEntries(Object.entries(this).map(([name, value]) => [name, jsonOf(value)]))
  },
}

/** Gives a decoded message and its nested messages a hidden `toJSON`, and returns it. */
export function withToJson<Message>(
  message: Message,
  fields: Codec<unknown>['fields'] | undefined,
): Message {
  if (fields === undefined || typeof message !== 'object' || message === null) return message
  Object.defineProperty(message, 'toJSON', TO_JSON)
  for (const name in fields) {
    const nested = fields[name]?.message?.().fields
    if (nested === undefined) continue
    const value: unknown = Reflect.get(message, name)
    for (const one of Array.isArray(value) ? value : [value]) withToJson(one, nested)
  }
  return message
}
