/**
 * Checks of single arguments, for callers whose types the compiler has not checked. Each function
 * throws a TypeError that starts with `what`, such as `put(): the value`.
 */

import { isBytes, tagOf } from '../../base/any-realm.js'
import { type LeaseId, leaseId } from '../../base/ids.js'

const QUOTED_LENGTH_MAX = 40
const DECIMAL = /^\s*-?\d+(\.\d+)?\s*$/

/** Whether the value is an object with named fields, unlike an array, a Map or a promise. */
export const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  tagOf(value) === 'Object' || tagOf(value) === 'Module'

function describe(value: unknown): string {
  if (value === undefined || value === null) return String(value)
  if (typeof value === 'string')
    return value.length > QUOTED_LENGTH_MAX ? 'a string' : `the string ${JSON.stringify(value)}`
  if (typeof value === 'function') return 'a function'
  if (typeof value !== 'object') return `the ${typeof value} ${String(value)}`
  if (tagOf(value) === 'Promise') return 'a promise (is an await missing?)'
  if (Array.isArray(value)) return 'an array'
  return isRecord(value) ? 'an object' : `an instance of ${tagOf(value)}`
}

/** The error for an argument that is not of the `expected` form. */
export function invalid(what: string, expected: string, value: unknown, hint = ''): TypeError {
  const message = `${what} must be ${expected}, but it is ${describe(value)}`
  return new TypeError(hint === '' ? message : `${message}. ${hint}`)
}

/** The value as a Uint8Array, if it is a typed array of bytes. */
export function asBytes(value: unknown): Uint8Array | undefined {
  if (isBytes(value)) return value
  if (!ArrayBuffer.isView(value) || Reflect.get(value, 'BYTES_PER_ELEMENT') !== 1) return undefined
  return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
}

function conversionHint(value: unknown): string {
  if (['number', 'boolean', 'bigint'].includes(typeof value)) return 'Convert it with String().'
  if (tagOf(value) === 'ArrayBuffer') return 'Wrap it in a Uint8Array.'
  const isData = isRecord(value) || Array.isArray(value)
  return isData ? 'To store JSON values, use client.json() or JSON.stringify().' : ''
}

/** A key, a value or a name as bytes. */
export function toBytes(value: unknown, what: string): Uint8Array {
  const bytes = typeof value === 'string' ? Buffer.from(value, 'utf8') : asBytes(value)
  if (bytes !== undefined) return bytes
  throw invalid(what, 'a string or a Uint8Array', value, conversionHint(value))
}

/** A number of at least `min`. A decimal string, as in an environment variable, is converted. */
export function toNumber(value: unknown, what: string, min = Number.NEGATIVE_INFINITY): number {
  const isConvertible =
    typeof value === 'bigint' || (typeof value === 'string' && DECIMAL.test(value))
  const number = isConvertible ? Number(value) : value
  if (typeof number === 'number' && number >= min) return number
  throw invalid(what, Number.isFinite(min) ? `a number of at least ${min}` : 'a number', value)
}

/** Like `toNumber`, but rounded towards zero and limited to the safe integers. */
export function toInteger(value: unknown, what: string, min?: number): number {
  const whole = Math.trunc(toNumber(value, what, min))
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(whole, Number.MAX_SAFE_INTEGER))
}

/** Whether the value is truthy. Rejects strings such as `'false'`, which mean the opposite. */
export function toFlag(value: unknown, what: string): boolean {
  const isMisleading =
    typeof value === 'string' ? /^(false|0|no|off)$/i.test(value) : tagOf(value) === 'Promise'
  if (isMisleading) throw invalid(what, 'true or false', value)
  return Boolean(value)
}

/** One of `choices`. The first is the default. */
export function toChoice<const Choice extends string>(
  value: unknown,
  what: string,
  choices: readonly Choice[],
): Choice {
  const found = choices.find((choice) => choice === (value ?? choices[0]))
  if (found !== undefined) return found
  throw invalid(what, `one of ${choices.map((choice) => `'${choice}'`).join(', ')}`, value)
}

/** An array; by default an empty one. Holes become undefined. */
export function toArray(value: unknown, what: string): readonly unknown[] {
  if (value === undefined || value === null) return []
  if (Array.isArray(value)) return [...value]
  throw invalid(what, 'an array', value)
}

/** An optional AbortSignal. */
export function toSignal(value: unknown, what: string): AbortSignal | undefined {
  if (value === undefined || value === null) return undefined
  if (typeof value === 'object' && 'aborted' in value && 'addEventListener' in value)
    return value as AbortSignal
  throw invalid(what, 'an AbortSignal, such as controller.signal', value)
}

/** The ID of a Lease, or an ID as a bigint or a decimal string. The default is no lease. */
export function toLeaseId(value: unknown, what: string): LeaseId {
  const given = isRecord(value) ? value.id : (value ?? 0n)
  const id =
    typeof given === 'string' && /^(-?\d+|0x[\da-f]+)$/i.test(given) ? BigInt(given) : given
  if (typeof id === 'bigint' && (BigInt.asIntN(64, id) === id || BigInt.asUintN(64, id) === id))
    return leaseId(id)
  throw invalid(what, 'the result of await client.lease(seconds), or a lease ID as a bigint', value)
}
