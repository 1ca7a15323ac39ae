import { type ByteString, fromText } from '../byte-string.js'
import { nameOfKey } from './key-name.js'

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
 * Case-insensitive substring search. It compares bytes, so it also works on binary values. A few
 * non-ASCII characters can produce false matches.
 */
export function matcher(searched: string): (bytes: ByteString) => number {
  const wanted = fromText(searched).toLowerCase()
  return (bytes) => bytes.toLowerCase().indexOf(wanted)
}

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
