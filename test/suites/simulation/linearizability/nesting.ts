import type { RequestOp, TxnRequest } from '../../../../src/wire/rpc.js'

/**
 * A transaction with its nested transactions flattened. The workload's nested transactions write
 * the same in both branches, so the success branch shows what is written.
 */
export function withoutNesting(request: TxnRequest): TxnRequest {
  return { ...request, success: flat(request.success), failure: flat(request.failure) }
}

const flat = (operations: readonly RequestOp[]): RequestOp[] =>
  operations.flatMap((operation) =>
    operation.requestTxn === undefined ? [operation] : flat(operation.requestTxn.success),
  )
