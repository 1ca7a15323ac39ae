/** Redacts a captured request: it keeps the keys, and replaces each value with its length. */

import { isBytes } from '../../../base/any-realm.js'
import type { RpcMethod } from '../../../ports/rpc.js'
import type * as rpc from '../../../wire/rpc.js'

/** Methods whose requests contain users, roles or passwords, or change the membership. */
const HIDDEN = /^\/etcdserverpb\.(?:Auth\/|Cluster\/Member(?:Add|Update))/
const NOTHING = new Uint8Array(0)
const encoder = new TextEncoder()

const lengthOf = (value: Uint8Array): Uint8Array => encoder.encode(String(value.length))

const withLength = <Request extends { readonly value: Uint8Array }>(request: Request): Request => ({
  ...request,
  value: lengthOf(request.value),
})

const redactOperation = (operation: rpc.RequestOp): rpc.RequestOp => {
  const { requestPut, requestTxn } = operation
  if (requestPut !== undefined) return { ...operation, requestPut: withLength(requestPut) }
  if (requestTxn !== undefined) return { ...operation, requestTxn: redactTxn(requestTxn) }
  return operation
}

const redactTxn = ({ compare, success, failure }: rpc.TxnRequest): rpc.TxnRequest => ({
  compare: compare.map((one) =>
    one.value === undefined ? one : { ...one, value: lengthOf(one.value) },
  ),
  success: success.map(redactOperation),
  failure: failure.map(redactOperation),
})

function withoutValues(request: unknown): unknown {
  if (typeof request !== 'object' || request === null) return request
  if ('compare' in request) return redactTxn(request as rpc.TxnRequest)
  const isWithValue = 'value' in request && isBytes(request.value)
  return isWithValue ? withLength(request as rpc.PutRequest) : request
}

/** The encoded request without its values; empty if it may hold secrets. */
export const redactedRequest = (
  { path, request: codec }: Pick<RpcMethod, 'path' | 'request'>,
  request: unknown,
): Uint8Array => (HIDDEN.test(path) ? NOTHING : codec.encode(withoutValues(request)))
