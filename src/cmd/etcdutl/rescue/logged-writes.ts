/** What the entries of a Raft log say about keys, without a backend to apply them to. */
import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { endBound } from '../../../core/mvcc/range/range-query.js'
import { openEntry, type V3Request } from '../../../wire/raft-envelope.js'
import type { Entry } from '../../../wire/raftpb.js'
import type { Compare, PutRequest, RequestOp, TxnRequest } from '../../../wire/rpc.js'

export interface WrittenRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

/** A put or a deletion. It is conditional if a comparison decides whether it happens. */
export type Write = { readonly isConditional: boolean } & (
  | { readonly put: PutRequest }
  | { readonly put?: undefined; readonly range: WrittenRange }
)

export function requestOf(entry: Entry): V3Request | undefined {
  const opened = entry.type === 'EntryNormal' ? openEntry(entry.data) : undefined
  return opened?.kind === 'v3' ? opened : undefined
}

/** A put, a deletion or a transaction as a list of operations; empty for other requests. */
export function operationsOf(v3: V3Request | undefined): readonly Partial<RequestOp>[] {
  if (v3?.operation === 'put') return [{ requestPut: v3.request }]
  if (v3?.operation === 'deleteRange') return [{ requestDeleteRange: v3.request }]
  return v3?.operation === 'txn' ? [{ requestTxn: v3.request }] : []
}

const bothBranches = ({ compare, failure, success }: TxnRequest): readonly RequestOp[] =>
  compare.length === 0 ? success : [...failure, ...success]

/** The writes in the branches that `branchOf` chooses; by default, all that are possible. */
export function writesOf(
  operations: readonly Partial<RequestOp>[],
  branchOf = bothBranches,
  isConditional = false,
): readonly Write[] {
  return operations.flatMap(
    ({ requestPut: put, requestDeleteRange: range, requestTxn: txn }): readonly Write[] => {
      if (put !== undefined) return [{ put, isConditional }]
      if (range !== undefined) return [{ range, isConditional }]
      return txn ? writesOf(branchOf(txn), branchOf, isConditional || txn.compare.length > 0) : []
    },
  )
}

/** The keys on whose stored values the outcome of an entry may depend. */
export function valuesReadBy(entry: Entry): readonly WrittenRange[] {
  const compares: Compare[] = []
  const writes = writesOf(operationsOf(requestOf(entry)), (txn) => {
    compares.push(...txn.compare.filter(({ target }) => target === 'VALUE'))
    return bothBranches(txn)
  })
  const rangeEnd = new Uint8Array(0)
  return [
    ...compares,
    ...writes.flatMap(({ put }) => (put?.ignoreValue ? [{ key: put.key, rangeEnd }] : [])),
  ]
}

/** The keys of a sorted list that lie in a range. */
export function keysIn(
  sorted: readonly string[],
  { key, rangeEnd }: WrittenRange,
): readonly string[] {
  const lowerBound = (wanted: string): number => {
    let [low, high] = [0, sorted.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((sorted[middle] as string) < wanted) low = middle + 1
      else high = middle
    }
    return low
  }
  const start = latin1FromBytes(key)
  const end = rangeEnd.length === 0 ? `${start}\0` : endBound(latin1FromBytes(rangeEnd))
  return sorted.slice(lowerBound(start), end === undefined ? undefined : lowerBound(end))
}

/** For each key, the values that entries may have put, with the positions of those entries. */
export type PutsByKey = ReadonlyMap<string, readonly { at: number; value: Uint8Array }[]>

export function putsByKey(entries: readonly Entry[]): PutsByKey {
  const puts = new Map<string, { at: number; value: Uint8Array }[]>()
  for (const [at, entry] of entries.entries()) {
    for (const { put } of writesOf(operationsOf(requestOf(entry)))) {
      if (put === undefined) continue
      const key = latin1FromBytes(put.key)
      if (!puts.has(key)) puts.set(key, [])
      puts.get(key)?.push({ at, value: put.value })
    }
  }
  return puts
}

export interface LastWrite {
  readonly index: number
  /** Undefined for a deletion. */
  readonly put: PutRequest | undefined
  /** Whether the outcome depends on the state before the entry. */
  readonly isConditional: boolean
}

/** The last write to each key that is in `storedKeys` or that an entry puts. */
export function lastWrites(
  entries: readonly Entry[],
  storedKeys: Iterable<string>,
): ReadonlyMap<string, LastWrite> {
  const keys = [...new Set([...storedKeys, ...putsByKey(entries).keys()])].sort()
  const last = new Map<string, LastWrite>()
  const revokedAt = new Map<bigint, number>()
  for (const entry of entries) {
    const request = requestOf(entry)
    if (request?.operation === 'leaseRevoke') revokedAt.set(request.request.ID, entry.index)
    for (const write of writesOf(operationsOf(request))) {
      const { put } = write
      const isConditional = write.isConditional || Boolean(put?.ignoreValue || put?.ignoreLease)
      for (const key of writtenKeys(keys, write))
        last.set(key, { index: entry.index, put, isConditional })
    }
  }
  for (const [key, write] of last) {
    const index = write.put?.lease ? (revokedAt.get(write.put.lease) ?? 0) : 0
    if (index > write.index) last.set(key, { ...write, index, put: undefined })
  }
  return last
}

const writtenKeys = (keys: readonly string[], write: Write): readonly string[] =>
  write.put === undefined ? keysIn(keys, write.range) : [latin1FromBytes(write.put.key)]
