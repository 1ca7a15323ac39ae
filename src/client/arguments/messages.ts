/** Checks of gRPC requests. The encoder trusts its input, and would send zeros for a string key. */

import { isBytes } from '../../base/any-realm.js'
import type { Codec, Field } from '../../wire/codec.js'
import { isMistakenField } from './mistakes.js'
import { warnOnce } from './options.js'
import { asBytes, invalid, isRecord, toArray, toChoice, toFlag, toNumber } from './values.js'

type Fields = Codec<unknown>['fields']

const isByte = (value: unknown): boolean => typeof value === 'number' && (value & 0xff) === value

/** The fields of a message type, unless the caller has supplied an encoder of their own. */
export const fieldsOf = (codec: object): Fields | undefined => Reflect.get(codec, 'fields')

function checkValue(value: unknown, field: Field<unknown>, what: string): void {
  switch (field.scalar) {
    case 'message':
      if (!isBytes(value)) checkMessage(value, field.message?.().fields, what)
      return
    case 'bytes':
      if (asBytes(value) || value === '' || (Array.isArray(value) && value.every(isByte))) return
      throw invalid(what, 'a Uint8Array', value, 'Convert strings with Buffer.from().')
    case 'string':
    case 'text':
      if (typeof value === 'string') return
      throw new TypeError(`${what} must be a string, but its type is ${typeof value}`)
    case 'bool':
      toFlag(value, what)
      return
    case 'enum':
      toChoice(value ?? '', what, field.names ?? [])
      return
    case 'id':
    case 'signedId':
      if (
        typeof value === 'bigint' ||
        (typeof value === 'string' && /^(-?\d+|0x[\da-f]+)$/i.test(value))
      )
        return
      throw invalid(what, 'a bigint', value)
    default:
      if (value === null && field.presence === 'implicit') return
      if (typeof value !== 'bigint' && Math.abs(toNumber(value, what)) <= Number.MAX_SAFE_INTEGER)
        return
      throw invalid(what, 'a number that is a safe integer', value)
  }
}

/** Throws a TypeError if a field would be dropped or encoded wrongly. */
export function checkMessage(message: unknown, fields: Fields | undefined, what: string): void {
  if (fields === undefined) return
  const names = Object.keys(fields)
  if (message === undefined && names.length === 0) return
  if (!isRecord(message)) throw invalid(what, 'an object', message)
  const oneofs = new Map<string, string>()
  for (const [name, value] of Object.entries(message)) {
    if (value === undefined) continue
    const field = Object.hasOwn(fields, name) ? fields[name] : undefined
    if (field === undefined) {
      const list = names.join(', ') || 'none'
      const problem = `${what} has no field "${name}". Its fields are: ${list}.`
      // A default value would not be encoded anyway.
      if (value && isMistakenField(name, names)) throw new TypeError(problem)
      warnOnce(problem)
      continue
    }
    if (field.oneof !== undefined) {
      const other = oneofs.get(field.oneof)
      if (other !== undefined)
        throw new TypeError(`${what} can have only one of ${other} and ${name}`)
      oneofs.set(field.oneof, name)
    }
    const values = field.presence === 'repeated' ? toArray(value, `${what}.${name}`) : [value]
    for (const one of values) checkValue(one, field, `${what}.${name}`)
  }
}
