import type { ErrorCode } from '../../../base/errors.js'
import { NO_LEASE } from '../../../base/ids.js'
import { runAtOnce, type SlicedWork } from '../../../base/scheduling/sliced-work.js'
import { TOO_DEEP_TXN } from '../../../wire/client-txn.js'
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../../wire/rpc.js'
import { checkRangeRequest } from '../range/range-request.js'
import { changesKeyTwice } from './duplicate-keys.js'

/** Validates a request; undefined = valid. */
export function checkPutRequest(request: PutRequest): ErrorCode | undefined {
  if (request.key.length === 0) return 'EMPTY_KEY'
  if (request.ignoreValue && request.value.length !== 0) return 'VALUE_PROVIDED'
  if (request.ignoreLease && request.lease !== NO_LEASE) return 'LEASE_PROVIDED'
  return undefined
}

/** Validates a request; undefined = valid. */
export function checkDeleteRangeRequest(request: DeleteRangeRequest): ErrorCode | undefined {
  return request.key.length === 0 ? 'EMPTY_KEY' : undefined
}

/**
 * Validates a transaction before it is proposed, without reading the store: its size, each
 * operation, and that no key is changed twice. A nested transaction may use what its parent leaves
 * of `operationsMax`.
 */
export function checkTxnRequest(request: TxnRequest, operationsMax: number): ErrorCode | undefined {
  return runAtOnce(checkTxnInSlices(request, operationsMax))
}

/** Like `checkTxnRequest`. The request must not change between the slices. */
export function* checkTxnInSlices(
  request: TxnRequest,
  operationsMax: number,
): SlicedWork<ErrorCode | undefined> {
  if (request === TOO_DEEP_TXN) return 'TOO_MANY_OPS'
  const failure = checkOperations(request, operationsMax)
  if (failure !== undefined) return failure
  for (const branch of [request.success, request.failure]) {
    const mayConflict = branch.length > 1 || branch[0]?.requestTxn !== undefined
    if (mayConflict && (yield* changesKeyTwice(branch))) return 'DUPLICATE_KEY'
  }
  return undefined
}

function checkOperations(request: TxnRequest, operationsMax: number): ErrorCode | undefined {
  const { compare, success, failure } = request
  const count = Math.max(compare.length, success.length, failure.length)
  if (count > operationsMax) return 'TOO_MANY_OPS'
  if (compare.some((one) => one.key.length === 0)) return 'EMPTY_KEY'
  for (const branch of [success, failure]) {
    for (const operation of branch) {
      const code = checkOperation(operation, operationsMax - count)
      if (code !== undefined) return code
    }
  }
  return undefined
}

function checkOperation(operation: RequestOp, operationsMax: number): ErrorCode | undefined {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
  if (requestRange !== undefined) return checkRangeRequest(requestRange)
  if (requestPut !== undefined) return checkPutRequest(requestPut)
  if (requestDeleteRange !== undefined) return checkDeleteRangeRequest(requestDeleteRange)
  if (requestTxn !== undefined) return checkOperations(requestTxn, operationsMax)
  // An empty operation gets this error, odd as that is.
  return 'KEY_NOT_FOUND'
}
