import type { MvccStore } from '../../core/mvcc/mvcc-store.js'
import type { TxnRequest } from '../../wire/rpc.js'
import { countOfRanges } from './deleted-keys.js'

/**
 * The number of keys that are now in the ranges read by the transaction's larger branch. Each range
 * has its own result, so a key counts once for each.
 */
export function readKeyCount(store: Pick<MvccStore, 'countNow'>, txn: TxnRequest): number {
  const counts = [txn.success, txn.failure].map((branch) => {
    let count = 0
    for (const { requestRange, requestTxn } of branch) {
      if (requestRange) count += countOfRanges(store, [requestRange])
      if (requestTxn) count += readKeyCount(store, requestTxn)
    }
    return count
  })
  return Math.max(...counts)
}
