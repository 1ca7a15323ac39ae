/**
 * Limits on the stored data that a write transaction reads, because all later writes wait while it
 * is applied. They are checked before it is proposed. Applying has none: all members must agree.
 */

import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { ErrorCode } from '../../../base/errors.js'
import type { Compare, PutRequest, RequestOp, TxnRequest } from '../../../wire/rpc.js'
import type { MvccStore } from '../mvcc-store.js'

const COMPARED_KEYS_MAX = 1_000_000
/** The rows of a transaction stay in memory until it ends, and are then written together. */
const KEPT_VALUE_BYTES_MAX = 32 * 1024 * 1024
/** What a row holds besides its key and value. */
const ROW_OVERHEAD_BYTES_MAX = 50

type Store = Pick<MvccStore, 'countNow' | 'liveBytes'>

interface Costs {
  compare(compare: Compare): number
  put(put: PutRequest): number
}

/**
 * The error for a transaction that exceeds a limit on the store as it is now. It may always keep
 * `requestBytesMax` of values, because it could contain them instead.
 */
export function checkTxnLimits(
  request: TxnRequest,
  store: Store,
  requestBytesMax: number,
): ErrorCode | undefined {
  if (comparedKeys(request, store, COMPARED_KEYS_MAX) > COMPARED_KEYS_MAX)
    return 'TOO_MANY_COMPARED_KEYS'
  const bytesMax = Math.max(KEPT_VALUE_BYTES_MAX, requestBytesMax)
  return keptValueBytes(request, store, bytesMax) > bytesMax ? 'KEPT_VALUES_TOO_LARGE' : undefined
}

/** The keys that the range comparisons cover. Counting stops once the result is above `max`. */
export function comparedKeys(request: TxnRequest, store: Store, max: number): number {
  const compare = ({ key, rangeEnd }: Compare): number =>
    rangeEnd.length === 0 ? 0 : store.countNow(latin1FromBytes(key), latin1FromBytes(rangeEnd))
  return costOf(request, { compare, put: () => 0 }, max)
}

/** A lower bound of the size of the values that puts with `ignore_value` write again. */
function keptValueBytes(request: TxnRequest, store: Store, max: number): number {
  const put = ({ key, ignoreValue }: PutRequest): number =>
    ignoreValue
      ? Math.max(0, store.liveBytes.of(latin1FromBytes(key)) - key.length - ROW_OVERHEAD_BYTES_MAX)
      : 0
  return costOf(request, { compare: () => 0, put }, max)
}

/** The cost along the most expensive branches. */
function costOf(request: TxnRequest, costs: Costs, max: number): number {
  let cost = 0
  for (const compare of request.compare) {
    cost += costs.compare(compare)
    if (cost > max) return cost
  }
  const left = max - cost
  return (
    cost + Math.max(ofBranch(request.success, costs, left), ofBranch(request.failure, costs, left))
  )
}

function ofBranch(branch: readonly RequestOp[], costs: Costs, max: number): number {
  let cost = 0
  for (const { requestPut, requestTxn } of branch) {
    if (requestPut !== undefined) cost += costs.put(requestPut)
    if (requestTxn !== undefined) cost += costOf(requestTxn, costs, max - cost)
    if (cost > max) break
  }
  return cost
}
