import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import { endBound } from '../../core/mvcc/range/range-query.js'
import { DeleteRangeRequest, TxnRequest } from '../../wire/rpc.js'

type Store = Pick<MvccStore, 'countNow'>

/** A plain deletion of this many keys is never too large, so that a full member can be emptied. */
export const SMALL_DELETION_KEYS = 10_000
/** Sorts after every key, because keys are latin1 strings. */
const AFTER_ALL_KEYS = '\u0100'

/**
 * The number of keys that the request's range deletions would remove now; O(log n) for each. As
 * for the quota, a transaction counts as its larger branch.
 */
export const deletedKeyCount = (
  store: Store,
  operation: 'deleteRange' | 'txn',
  encoded: Uint8Array,
): number =>
  operation === 'txn'
    ? countOfTxn(store, TxnRequest.decode(encoded))
    : countOfRanges(store, [DeleteRangeRequest.decode(encoded)])

function countOfTxn(store: Store, { success, failure }: TxnRequest): number {
  const counts = [success, failure].map((branch) => {
    const deletions = branch.flatMap(({ requestDeleteRange }) => requestDeleteRange ?? [])
    let count = countOfRanges(store, deletions)
    for (const { requestTxn } of branch) if (requestTxn) count += countOfTxn(store, requestTxn)
    return count
  })
  return Math.max(...counts)
}

/** A key in several ranges counts once. */
export function countOfRanges(
  store: Store,
  requests: readonly Pick<DeleteRangeRequest, 'key' | 'rangeEnd'>[],
): number {
  const ranges = requests.map(({ key, rangeEnd }) => ({
    start: latin1FromBytes(key),
    end: endBound(latin1FromBytes(rangeEnd)) ?? AFTER_ALL_KEYS,
  }))
  let count = 0
  let countedTo = ''
  for (const { start, end } of ranges.sort((a, b) => (a.start < b.start ? -1 : 1))) {
    if (end <= countedTo) continue
    count += store.countNow(start > countedTo ? start : countedTo, end)
    countedTo = end
  }
  return count
}
