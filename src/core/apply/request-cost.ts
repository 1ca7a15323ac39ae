import type { PutRequest, TxnRequest } from '../../wire/rpc.js'

/** etcd's estimates of the bytes that a put needs beyond key and value, and that a lease needs. */
const PUT_OVERHEAD_BYTES = 256
export const LEASE_COST_BYTES = 64

/** Bytes that the quota check counts for a put. */
export function putCost(request: PutRequest): number {
  return PUT_OVERHEAD_BYTES + request.key.length + request.value.length
}

/** Bytes that the quota check counts for a transaction: those of its more expensive branch. */
export function txnCost(request: TxnRequest): number {
  return Math.max(branchCost(request.success), branchCost(request.failure))
}

function branchCost(operations: TxnRequest['success']): number {
  let cost = 0
  for (const { requestPut, requestTxn } of operations) {
    if (requestPut !== undefined) cost += putCost(requestPut)
    if (requestTxn !== undefined) cost += txnCost(requestTxn)
  }
  return cost
}
