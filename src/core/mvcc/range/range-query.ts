import { type FoundKeys, NO_SLOT } from '../key-index/key-index.js'
import type { StoreClosed } from '../store-closed.js'
import type { StoreState } from '../store-state.js'
import { withoutValue } from '../stored-key-value.js'
import { encodeKeysField } from './keys-field.js'
import { encodeKeysOnly, FIELDS_BYTES_MAX, isIndexed } from './keys-only.js'

/** The end that means "every key from the start on". */
export const FROM_KEY = '\0'

/** The keys to read, and the revision to read them at. Keys are latin1 strings. */
export interface RangeQuery {
  readonly key: string
  /**
   * Exclusive; '' = the key alone; '\0' = all keys from `key` on. An end at or below the key:
   * nothing.
   */
  readonly end: string
  /** Maximum number of key-values; 0 or less = all. The count ignores the limit. */
  readonly limit?: number
  /** 0 or less = the newest. */
  readonly revision?: number
  /** Only the count is wanted. */
  readonly isCountOnly?: boolean
  /** Omits the values. No row is read for a key's newest revision. */
  readonly isKeysOnly?: boolean
}

export interface RangeResult {
  readonly kind: 'range'
  /** Encoded KeyValues in key order. */
  readonly kvs: readonly Uint8Array[]
  /** Number of live keys in the range at the revision, regardless of the limit. */
  readonly count: number
  /** The store's current revision, whatever revision was read. */
  readonly revision: number
}

interface RevisionFailure {
  readonly kind: 'failed'
  readonly code: 'COMPACTED' | 'FUTURE_REVISION'
}
export type ReadFailure = RevisionFailure | StoreClosed
export type RangeOutcome = RangeResult | ReadFailure

/** How much a synchronous read may still do. The read subtracts what it uses. */
export interface ReadAllowance {
  /** Bytes of key-values to read. */
  bytes: number
  /** Keys to visit in the index. */
  keys: number
}

export const COMPACTED: RevisionFailure = { kind: 'failed', code: 'COMPACTED' }
const FUTURE: RevisionFailure = { kind: 'failed', code: 'FUTURE_REVISION' }

/** The bound of an ordered walk: undefined = none. */
export const endBound = (end: string): string | undefined => (end === FROM_KEY ? undefined : end)

/** Maximum number of key-values that a query returns. */
export function kvsMaxOf({ isCountOnly, limit = 0 }: RangeQuery): number {
  if (isCountOnly === true) return 0
  return limit > 0 ? limit : Number.POSITIVE_INFINITY
}

/** The bytes that reading a key-value brings into memory, at most. Needs only the index. */
export function bytesToRead(
  state: StoreState,
  slot: number,
  link: number,
  isKeysOnly: boolean,
): number {
  const { index } = state
  const rowBytes = index.chains.rowBytes(link)
  if (!isKeysOnly || !isIndexed(state, slot, link)) return rowBytes
  return Math.min(rowBytes, index.keys.lengthOf(slot) + FIELDS_BYTES_MAX)
}

/** The revision that a query reads, or why it cannot. */
export function readableRevision(
  state: StoreState,
  wanted: number,
  current: number,
): number | RevisionFailure {
  if (wanted > current) return FUTURE
  const revision = wanted <= 0 ? current : wanted
  return revision < state.compactedRevision ? COMPACTED : revision
}

/** Reads a range synchronously. `current` is the newest revision that this reader may see. */
export function readRange(state: StoreState, query: RangeQuery, current: number): RangeOutcome {
  const at = readableRevision(state, query.revision ?? 0, current)
  if (typeof at !== 'number') return at
  if (query.end === '') return readOne(state, query, at, current)
  const found = collect(state, query, { at, keysMax: Number.POSITIVE_INFINITY })
  return resultOf(state, query, found, current)
}

/**
 * Like `readRange`, but returns undefined without reading a row if the range exceeds the allowance.
 * A single key is read unless the allowance is used up. Also gives up on a slow disk.
 */
export function readRangeWithin(
  state: StoreState,
  query: RangeQuery,
  current: number,
  allowance: ReadAllowance,
): RangeOutcome | undefined {
  if (allowance.bytes <= 0 || allowance.keys <= 0) return undefined
  const at = readableRevision(state, query.revision ?? 0, current)
  if (typeof at !== 'number') return at
  if (query.end === '') {
    if (state.rows.isReadBudgetSpent === true) return undefined
    const result = readOne(state, query, at, current)
    allowance.bytes -= result.kvs[0]?.length ?? 0
    return result
  }
  const found = collect(state, query, { at, keysMax: allowance.keys })
  allowance.keys -= found.visited
  if (allowance.keys < 0) return undefined
  const { slots, links } = found
  const isKeysOnly = query.isKeysOnly === true
  for (let next = 0; next < links.length; next++) {
    allowance.bytes -= bytesToRead(state, slots[next] as number, links[next] as number, isKeysOnly)
  }
  if (allowance.bytes < 0) return undefined
  const result = resultOf(state, query, found, current, true)
  return result.kvs.length < links.length ? undefined : result
}

function resultOf(
  state: StoreState,
  query: RangeQuery,
  found: Collected,
  current: number,
  mayStop = false,
): RangeResult {
  const kvs =
    query.isKeysOnly === true
      ? keysOnlyOf(state, found, mayStop)
      : state.storedValues(found.links, mayStop)
  return { kind: 'range', kvs, count: found.count, revision: current }
}

/** Key-values without their values. See `StoreState.storedValues` for `mayStop`. */
function keysOnlyOf(state: StoreState, found: FoundKeys, mayStop = false): readonly Uint8Array[] {
  const kvs: Uint8Array[] = []
  for (const kv of encodeKeysOnly(state, found)) {
    if (kv === undefined && mayStop && state.rows.isReadBudgetSpent === true) break
    kvs.push(kv ?? withoutValue(state.storedValue(found.links[kvs.length] as number)))
  }
  return kvs
}

/** Keys without their values, encoded as in a RangeResponse. */
export interface KeysPage {
  readonly kind: 'keys'
  /** The encoded `kvs` field: each key-value with its tag and length, in key order. */
  readonly fields: Uint8Array
  /** Number of key-values in `fields`. */
  readonly returned: number
  /** As in RangeResult. */
  readonly count: number
  readonly revision: number
}

/**
 * Reads only keys, into one buffer. Returns undefined if `encodeKeysField` does, or if more than
 * `keysMax` keys must be visited.
 */
export function readKeysPage(
  state: StoreState,
  query: RangeQuery,
  bytesMax: number,
  keysMax: number,
): KeysPage | RevisionFailure | undefined {
  const current = state.currentRevision
  const at = readableRevision(state, query.revision ?? 0, current)
  if (typeof at !== 'number') return at
  const found = collect(state, query, { at, keysMax })
  if (found.visited > keysMax) return undefined
  const fields = encodeKeysField(state, found, bytesMax)
  if (fields === undefined) return undefined
  const { count, slots } = found
  return { kind: 'keys', fields, returned: slots.length, count, revision: current }
}

function readOne(state: StoreState, query: RangeQuery, at: number, current: number): RangeResult {
  const slot = state.index.slotOf(query.key)
  const link = slot === NO_SLOT ? 0 : state.index.visibleAt(slot, at)
  if (link === 0) return { kind: 'range', kvs: [], count: 0, revision: current }
  const found = query.isCountOnly === true ? [] : [link]
  const kvs =
    query.isKeysOnly === true
      ? keysOnlyOf(state, { slots: found.map(() => slot), links: found })
      : found.map((each) => state.storedValue(each))
  return { kind: 'range', kvs, count: 1, revision: current }
}

interface Collected extends FoundKeys {
  /** Number of live keys in the range at the revision. */
  readonly count: number
  /** Number of keys visited. If it exceeds `keysMax`, the other fields are incomplete. */
  readonly visited: number
}

/** The first live keys of a range, in order. */
function collect(
  state: StoreState,
  query: RangeQuery,
  bounds: Readonly<{ at: number; keysMax: number }>,
): Collected {
  const { index } = state
  const end = endBound(query.end)
  const { at, keysMax } = bounds
  const linksMax = Math.min(kvsMaxOf(query), keysMax + 1)
  if (at === state.indexRevision) {
    const { slots, links } = index.newest(query.key, end, linksMax)
    const count = slots.length < linksMax ? slots.length : index.countLive(query.key, end)
    return { slots, links, count, visited: slots.length }
  }
  // Counting may use half of the allowance. The other half remains for the keys that are returned.
  const known = index.countLiveAt(query.key, end, at, keysMax / 2)
  const slots: number[] = []
  const links: number[] = []
  let count = 0
  let visited = known?.visited ?? 0
  index.walk(query.key, end, (slot) => {
    if (known !== undefined && links.length === linksMax) return false
    if (++visited > keysMax) return false
    const link = index.visibleAt(slot, at)
    if (link === 0) return true
    count++
    if (links.length < linksMax) {
      slots.push(slot)
      links.push(link)
    }
    return true
  })
  return { slots, links, count: known?.count ?? count, visited }
}
