import { type ByteString, prefixEnd } from '../../../src/base/bytes/byte-string.js'
import { shownName } from './shown-name.js'

/** The kind of range that a key and a range end describe, in `etcdctl` terms. */
type RangeKind = 'key' | 'prefix' | 'from' | 'range' | 'all'

export function rangeKind(key: ByteString, end: ByteString): RangeKind {
  if (end === '') return 'key'
  if (end === '\0') return key === '' || key === '\0' ? 'all' : 'from'
  return end === prefixEnd(key) ? 'prefix' : 'range'
}

export function rangeText(key: ByteString, end: ByteString): string {
  const name = shownName(key)
  switch (rangeKind(key, end)) {
    case 'key':
      return name
    case 'prefix':
      return `${name}…`
    case 'from':
      return `${name} and all later keys`
    case 'range':
      return `${name} up to ${shownName(end)}`
    case 'all':
      return 'all keys'
  }
}
