import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { RequestOp, TxnRequest } from '../../../wire/rpc.js'
import type { MvccStore } from '../mvcc-store.js'

/**
 * A write transaction whose range comparisons cover more keys is not proposed, because all later
 * writes wait while it is applied. Applying has no such limit: all members must agree.
 */
export const COMPARED_KEYS_MAX = 1_000_000

type KeyCounter = Pick<MvccStore, 'countNow'>

/**
 * The keys that the range comparisons of a transaction cover now, along its most expensive
 * branches. Counting stops once the result is above `keysMax`.
 */
export function comparedKeys(request: TxnRequest, store: KeyCounter, keysMax: number): number {
  let count = 0
  for (const { key, rangeEnd } of request.compare) {
    if (rangeEnd.length > 0)
      count += store.countNow(latin1FromBytes(key), latin1FromBytes(rangeEnd))
    if (count > keysMax) return count
  }
  const left = keysMax - count
  return (
    count + Math.max(ofBranch(request.success, store, left), ofBranch(request.failure, store, left))
  )
}

function ofBranch(branch: readonly RequestOp[], store: KeyCounter, keysMax: number): number {
  let count = 0
  for (const { requestTxn } of branch) {
    if (requestTxn !== undefined) count += comparedKeys(requestTxn, store, keysMax - count)
    if (count > keysMax) break
  }
  return count
}
