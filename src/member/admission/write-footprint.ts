import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { Sequence } from '../../base/collections/sequence.js'
import { type LeaseId, leaseId, NO_LEASE } from '../../base/ids.js'
import { FROM_KEY } from '../../core/mvcc/range/range-query.js'
import type { EntryRequest } from '../../wire/raft-envelope.js'
import type { PutRequest, TxnRequest } from '../../wire/rpc.js'

/** A half-open interval of names. The name of a key starts with `k`, that of a lease with `l`. */
interface Access {
  readonly start: string
  readonly end: string
  readonly isWrite: boolean
}

/** The keys and leases that a request may read or write. */
export type Footprint = readonly Access[]

/** A write that would need more range comparisons than this is assumed to conflict. */
export const COMPARISONS_MAX = 50_000

const EVERYTHING: Footprint = [{ start: 'k', end: 'm', isWrite: true }]

/** Whether the order of two requests can matter. Compares every pair of their accesses. */
export function conflicts(first: Footprint, second: Footprint): boolean {
  for (const a of first) {
    for (const b of second) {
      if ((a.isWrite || b.isWrite) && a.start < b.end && b.start < a.end) return true
    }
  }
  return false
}

/** A request that can affect any other, such as a change of permissions, covers everything. */
export function footprintOf(
  entry: EntryRequest,
  attachedKeys: (lease: LeaseId) => Sequence<string>,
): Footprint {
  if (entry.kind !== 'v3') return EVERYTHING
  switch (entry.operation) {
    case 'put':
      return ofPut(entry.request)
    case 'deleteRange':
      return [ofRange(entry.request, true)]
    case 'txn':
      return ofTxn(entry.request)
    case 'leaseGrant':
      return [ofName(`l${entry.request.ID}`, true)]
    case 'leaseRevoke': {
      const keys = attachedKeys(leaseId(entry.request.ID))
      if (keys.length >= COMPARISONS_MAX) return EVERYTHING
      return [`l${entry.request.ID}`, ...Array.from(keys, (key) => `k${key}`)].map((name) =>
        ofName(name, true),
      )
    }
    case 'alarm':
      return entry.request.action === 'GET' ? [] : EVERYTHING
    case 'authenticate':
    case 'compaction':
      return []
    default:
      return EVERYTHING
  }
}

const ofName = (start: string, isWrite: boolean): Access => ({ start, end: `${start}\0`, isWrite })

function ofRange(
  range: Readonly<{ key: Uint8Array; rangeEnd: Uint8Array }>,
  isWrite: boolean,
): Access {
  const start = `k${latin1FromBytes(range.key)}`
  const end = latin1FromBytes(range.rangeEnd)
  if (end === '') return ofName(start, isWrite)
  return { start, end: end === FROM_KEY ? 'l' : `k${end}`, isWrite }
}

function ofPut({ key, lease }: PutRequest): Footprint {
  const written = ofName(`k${latin1FromBytes(key)}`, true)
  return lease === NO_LEASE ? [written] : [written, ofName(`l${lease}`, false)]
}

function ofTxn({ compare, success, failure }: TxnRequest): Footprint {
  const operations = [...success, ...failure].flatMap((operation): Footprint => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
    if (requestRange !== undefined) return [ofRange(requestRange, false)]
    if (requestPut !== undefined) return ofPut(requestPut)
    if (requestDeleteRange !== undefined) return [ofRange(requestDeleteRange, true)]
    return requestTxn === undefined ? [] : ofTxn(requestTxn)
  })
  return [...compare.map((one) => ofRange(one, false)), ...operations]
}
