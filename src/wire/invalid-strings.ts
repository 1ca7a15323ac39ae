import { textFromBytes } from '../base/bytes/byte-text.js'
import type { Codec } from './codec.js'
import { Reader } from './reader.js'

const LENGTH_DELIMITED = 2

/**
 * A check whether a well-formed message has invalid UTF-8 in one of its own string fields, which
 * decoding replaces silently. Undefined if the message type has no such field.
 */
export function invalidStringCheck({
  fields,
}: Pick<Codec<unknown>, 'fields'>): ((encoded: Uint8Array) => boolean) | undefined {
  const tags = Object.values(fields)
    .filter(({ scalar }) => scalar === 'string')
    .map(({ number }) => number * 8 + LENGTH_DELIMITED)
  if (tags.length === 0) return undefined
  return (encoded) => {
    const reader = new Reader(encoded)
    while (reader.position < encoded.length) {
      const tag = reader.tag()
      if (!tags.includes(tag)) reader.skip(tag, encoded.length)
      else if (!textFromBytes(reader.bytes(encoded.length)).isWellFormed()) return true
    }
    return false
  }
}
