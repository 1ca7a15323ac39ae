import type { Bounds } from '../keys.js'
import type { Namespace } from '../namespace.js'
import { checkOptions } from './options.js'
import { asBytes, invalid, isRecord, toBytes } from './values.js'

const FORMS = "a key, { prefix: 'a/' } or { from: 'a', to: 'c' }"

/** The range of a key selector in a namespace. Throws a TypeError if it is malformed. */
export function toBounds(keys: unknown, call: string, namespace: Namespace): Bounds {
  const single = typeof keys === 'string' ? keys : asBytes(keys)
  if (single !== undefined) return namespace.bounds(single)
  if (!isRecord(keys) || !('prefix' in keys || 'from' in keys))
    throw invalid(`${call}: the keys`, FORMS, keys)
  const names = Object.keys(keys).filter((name) => keys[name] !== undefined)
  const isPrefix = keys.from === undefined && 'prefix' in keys
  const known = isPrefix ? ['prefix'] : ['from', 'to']
  const other = names.find((name) => !known.includes(name))
  // An end under another name would leave the range unbounded.
  const isUnbounded = !isPrefix && keys.to === undefined
  if (other !== undefined && (isUnbounded || ['prefix', 'to'].includes(other)))
    throw new TypeError(`${call}: "${other}" cannot be combined with "${known[0]}". Use ${FORMS}.`)
  checkOptions(`${call}: the key selector`, keys, known)
  if (isPrefix) return namespace.bounds({ prefix: toBytes(keys.prefix, `${call}: prefix`) })
  const from = toBytes(keys.from, `${call}: from`)
  if (isUnbounded) return namespace.bounds({ from })
  const to = toBytes(keys.to, `${call}: to`)
  // The server would take an empty end for a single key.
  if (to.length === 0)
    throw new TypeError(`${call}: "to" is empty. Omit it for a range without end.`)
  return namespace.bounds({ from, to })
}
