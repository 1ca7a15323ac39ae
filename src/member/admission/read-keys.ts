import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { RangeRequest, TxnRequest } from '../../wire/rpc.js'
import { countOfRanges } from './deleted-keys.js'

type Store = Pick<MvccStore, 'countNow'>

/** A range at a given revision counts as unlimited, because counting it would scan the index. */
const countOfRead = (store: Store, read: RangeRequest): number =>
  read.revision > 0 && read.rangeEnd.length > 0
    ? Number.POSITIVE_INFINITY
    : countOfRanges(store, [read])

/**
 * The number of keys in the ranges that the transaction's larger branch reads. Each range has its
 * own result, so a key counts once for each.
 */
export function readKeyCount(store: Store, txn: TxnRequest): number {
  const counts = [txn.success, txn.failure].map((branch) => {
    let count = 0
    for (const { requestRange, requestTxn } of branch) {
      if (requestRange) count += countOfRead(store, requestRange)
      if (requestTxn) count += readKeyCount(store, requestTxn)
    }
    return count
  })
  return Math.max(...counts)
}
