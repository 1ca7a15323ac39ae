/**
 * Recomputes the rows of a gap from the WAL. Entries do not record their revisions, so this looks
 * for the entry of the last put before the gap, and applies the entries from there on. The leases
 * and permissions of that time are unknown. A result therefore counts only if it has exactly the
 * gap's number of rows and bytes, and agrees with the intact rows around it.
 */
import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { revision } from '../../../base/ids.js'
import type { Row } from '../../../core/mvcc/rows.js'
import { encodeTombstone } from '../../../core/mvcc/stored-key-value.js'
import { holdsFor } from '../../../core/mvcc/txn/txn-compare.js'
import { compareRevisions } from '../../../store/segments/record-search.js'
import { recordBytes } from '../../../store/segments/segment-format.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import type { Entry } from '../../../wire/raftpb.js'
import type { Compare, PutRequest } from '../../../wire/rpc.js'
import {
  keysIn,
  operationsOf,
  type PutsByKey,
  requestOf,
  valuesReadBy,
  writesOf,
} from './logged-writes.js'
import { checksumOf, type FoundRow, isInGap, type RowGap, revisionText } from './segment-rows.js'

/** If more entries put the same key and value, the gap is not recomputed. */
const STARTS_MAX = 1000
const NOTHING = new Uint8Array(0)

/** The live keys at some revision, and the rows that further entries would add. */
class KeySpace {
  readonly #stored: ReadonlyMap<string, KeyValue>
  readonly #changed = new Map<string, KeyValue | undefined>()
  /** Sorted: every key that is stored or may be put. */
  readonly #keys: readonly string[]
  #main: number
  #rows: Row[] = []

  constructor(stored: ReadonlyMap<string, KeyValue>, keys: readonly string[], nextMain: number) {
    this.#stored = stored
    this.#keys = keys
    this.#main = nextMain
  }

  apply(entry: Entry): readonly Row[] {
    this.#rows = []
    const request = requestOf(entry)
    if (request?.operation === 'leaseRevoke' && request.request.ID !== 0n) {
      this.#delete(this.#keys.filter((key) => this.#get(key)?.lease === request.request.ID))
    }
    const writes = writesOf(operationsOf(request), ({ compare, failure, success }) =>
      compare.every((one) => this.#holds(one)) ? success : failure,
    )
    for (const write of writes) {
      if (write.put === undefined) this.#delete(keysIn(this.#keys, write.range))
      else this.#put(write.put)
    }
    if (this.#rows.length > 0) this.#main++
    return this.#rows
  }

  #get(key: string): KeyValue | undefined {
    return this.#changed.has(key) ? this.#changed.get(key) : this.#stored.get(key)
  }

  #holds(compare: Compare): boolean {
    const live = keysIn(this.#keys, compare).flatMap((key) => this.#get(key) ?? [])
    return (live.length === 0 ? [undefined] : live).every((one) => holdsFor(compare, one))
  }

  #put(put: PutRequest): void {
    const key = latin1FromBytes(put.key)
    const old = this.#get(key)
    this.#set(key, {
      key: put.key,
      createRevision: old?.createRevision ?? revision(this.#main),
      modRevision: revision(this.#main),
      version: (old?.version ?? 0) + 1,
      value: put.ignoreValue && old ? old.value : put.value,
      lease: put.ignoreLease && old ? old.lease : put.lease,
    })
  }

  #delete(keys: readonly string[]): void {
    for (const key of keys) if (this.#get(key) !== undefined) this.#set(key, undefined)
  }

  #set(key: string, next: KeyValue | undefined): void {
    this.#changed.set(key, next)
    const value = next === undefined ? encodeTombstone(key) : KeyValue.encode(next)
    this.#rows.push({ main: this.#main, sub: this.#rows.length, isTombstone: !next, value })
  }
}

/** Compares revision, key and value. A version depends on rows that may have been merged away. */
function isSameWrite(one: Row | undefined, other: Row): boolean {
  if (one === undefined || compareRevisions(one, other) !== 0) return false
  const [a, b] = [KeyValue.decode(one.value), KeyValue.decode(other.value)]
  return (
    one.isTombstone === other.isTombstone &&
    Buffer.compare(a.key, b.key) === 0 &&
    Buffer.compare(a.value, b.value) === 0
  )
}

/** Follows the rows of a backend in revision order, and recomputes the gaps among them. */
export class RowsFromWal {
  readonly #entries: readonly Entry[]
  readonly #puts: PutsByKey
  readonly #appliedIndex: number
  /** Only the values of these keys are kept in memory; undefined for all keys. */
  readonly #readKeys: ReadonlySet<string> | undefined
  /** The live keys before `#recent`. */
  readonly #stored = new Map<string, KeyValue>()
  /** The rows of the last revision that has a put, and all later ones. */
  #recent: Row[] = []

  constructor(entries: readonly Entry[], puts: PutsByKey, appliedIndex: number) {
    this.#entries = entries
    this.#puts = puts
    this.#appliedIndex = appliedIndex
    const read = entries.flatMap(valuesReadBy)
    const hasRange = read.some(({ rangeEnd }) => rangeEnd.length > 0)
    this.#readKeys = hasRange ? undefined : new Set(read.map(({ key }) => latin1FromBytes(key)))
  }

  /** Takes the next row, even a deleted one. */
  add(row: Row): void {
    this.#recent.push(row)
    if (row.isTombstone) return
    const older = this.#recent.splice(
      0,
      this.#recent.findIndex(({ main }) => main === row.main),
    )
    for (const { isTombstone, value: encoded } of older) {
      const decoded = KeyValue.decode(encoded)
      const key = latin1FromBytes(decoded.key)
      const value = this.#readKeys?.has(key) === false ? NOTHING : new Uint8Array(decoded.value)
      if (isTombstone) this.#stored.delete(key)
      else this.#stored.set(key, { ...decoded, key: NOTHING, value })
    }
  }

  /**
   * All rows of the gap that follows the last row, including the deleted ones; undefined unless the
   * WAL has exactly one answer. `next` is the first intact row after the gap, if there is one.
   */
  recompute(gap: RowGap, next: FoundRow | undefined): readonly Row[] | undefined {
    const anchor = this.#recent.find(({ isTombstone }) => !isTombstone)
    if (anchor === undefined) return undefined
    const { key, value } = KeyValue.decode(anchor.value)
    const puts = this.#puts.get(latin1FromBytes(key)) ?? []
    const starts = puts.filter((put) => Buffer.compare(put.value, value) === 0)
    if (starts.length === 0 || starts.length > STARTS_MAX) return undefined
    const keys = [...new Set([...this.#stored.keys(), ...this.#puts.keys()])].sort()
    const answers = new Map<string, readonly Row[]>()
    for (const { at } of starts) {
      const rows = this.#rowsFrom(at, new KeySpace(this.#stored, keys, anchor.main), next)
      const answer = rows && this.#verified(rows, gap, next)
      if (answer !== undefined) answers.set(answer.map(checksumOf).join(), answer)
    }
    return answers.size === 1 ? [...answers.values()][0] : undefined
  }

  /** The rows up to `next`, or else up to the backend's last entry. */
  #rowsFrom(start: number, space: KeySpace, next: Row | undefined): readonly Row[] | undefined {
    const rows: Row[] = []
    const firstIndex = this.#entries[start]?.index ?? 0
    for (let index = firstIndex; index <= this.#appliedIndex; index++) {
      const entry = this.#entries[start + index - firstIndex]
      if (entry?.index !== index) return undefined
      for (const row of space.apply(entry)) rows.push(row)
      if (next !== undefined && (rows.at(-1)?.main ?? 0) >= next.main) break
    }
    return rows
  }

  #verified(rows: readonly Row[], gap: RowGap, next: Row | undefined): readonly Row[] | undefined {
    const byRevision = new Map(rows.map((row) => [revisionText(row), row]))
    const known = [...this.#recent, ...gap.remains, ...(next ? [next] : [])]
    if (!known.every((row) => isSameWrite(byRevision.get(revisionText(row)), row))) return undefined
    const inside = rows.filter((row) => isInGap(gap, row))
    const bytes = inside.reduce(
      (sum, row) => sum + recordBytes(row.isTombstone, row.value.length),
      0,
    )
    return inside.length === gap.deleted.length && bytes === gap.bytes.length ? inside : undefined
  }
}
