import { type ByteString, fromText, toText } from '../../../src/base/bytes/byte-string.js'
import { CHARACTER, escaped, keyOfName, nameOfKey } from '../../../src/base/format/key-name.js'

/** The scopes of a search. */
export const SEARCH_SCOPES = ['names', 'values'] as const
export type SearchScope = (typeof SEARCH_SCOPES)[number]

/** The sort orders of search results. */
export const ORDERS = ['name', 'changed', 'created', 'versions'] as const
export type Order = (typeof ORDERS)[number]

export interface FoundKey {
  readonly key: ByteString
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  /** The part of the value around the match. */
  readonly excerpt?: string
}

const BYTES_BEFORE = 30
const BYTES_AFTER = 60

/**
 * Case-insensitive substring search, which returns a byte offset or -1. It compares bytes, so it
 * also works on binary values. An escape such as `\xff` matches that byte, and also its own text.
 */
export function matcher(searched: string): (bytes: ByteString) => number {
  const readings = new Set([keyOfName(searched), fromText(searched)])
  const pattern = new RegExp([...readings].map(inAnyCase).join('|'))
  return (bytes) => bytes.search(pattern)
}

/** The source of a regular expression that matches these bytes with each letter in any case. */
const inAnyCase = (bytes: ByteString): string =>
  bytes.replace(CHARACTER, (character) => {
    const text = toText(character) ?? ''
    const upper = text.toUpperCase()
    // The upper case of `ß` is two letters.
    const cases = [text.toLowerCase(), upper, upper.toLowerCase()].filter(
      (one) => [...one].length === 1,
    )
    return `(?:${[...new Set([character, ...cases.map(fromText)])].map(escaped).join('|')})`
  })

export function excerptAt(value: ByteString, at: number, length: number): string {
  const start = Math.max(0, at - BYTES_BEFORE)
  const end = at + length + BYTES_AFTER
  const text = nameOfKey(value.slice(start, end))
  return `${start > 0 ? '…' : ''}${text}${end < value.length ? '…' : ''}`
}

const COMPARE: Readonly<Record<Order, (a: FoundKey, b: FoundKey) => number>> = {
  name: (a, b) => (a.key < b.key ? -1 : 1),
  changed: (a, b) => b.modRevision - a.modRevision,
  created: (a, b) => b.createRevision - a.createRevision,
  versions: (a, b) => b.version - a.version,
}

/** The newest, or those with most versions, come first. */
export const sortedKeys = (keys: readonly FoundKey[], order: Order): FoundKey[] =>
  [...keys].sort(COMPARE[order])
