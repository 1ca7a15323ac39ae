import { isBytes } from '../base/any-realm.js'
import { prefixEnd } from '../base/prefix-end.js'

/** A key or a value. Strings are encoded as UTF-8. */
export type Text = string | Uint8Array

/** One key, all keys with a prefix, or the range from `from` up to but excluding `to`. */
export type Keys =
  | Text
  | Readonly<{ prefix: Text }>
  | Readonly<{ from: Text /** Default: to the end. */; to?: Text }>

export const bytesOf = (text: Text): Uint8Array =>
  typeof text === 'string' ? Buffer.from(text, 'utf8') : text

/** Decodes UTF-8. Invalid bytes become U+FFFD. */
export const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8')

export interface Bounds {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

const NO_BYTES = new Uint8Array(0)
/** As a range end, it means no upper bound. As a start, it is the first key. */
const ZERO = new Uint8Array([0])

/** The `key` and `rangeEnd` of a request. */
export function boundsOf(keys: Keys): Bounds {
  if (typeof keys === 'string' || isBytes(keys)) return { key: bytesOf(keys), rangeEnd: NO_BYTES }
  const isPrefix = 'prefix' in keys
  const given = bytesOf(isPrefix ? keys.prefix : keys.from)
  const key = given.length === 0 ? ZERO : given
  if (isPrefix) return { key, rangeEnd: prefixEnd(given) }
  return { key, rangeEnd: keys.to === undefined ? ZERO : bytesOf(keys.to) }
}
