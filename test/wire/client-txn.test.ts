// Goal: decoding terminates for any transaction nesting depth, and every supported depth is served.
// Method: pass transactions of exact depths to all code that inspects them.

import { expect, test } from 'vitest'
import { runAtOnce } from '../../src/base/scheduling/sliced-work.js'
import { txnCost } from '../../src/core/apply/request-cost.js'
import { checkTxnRequest } from '../../src/core/mvcc/txn/txn-checks.js'
import { applyTxn } from '../../src/core/mvcc/txn/txn-request.js'
import { KeyNamespace } from '../../src/proxy/grpc/upstream/key-namespace.js'
import { ClientTxnRequest, TOO_DEEP_TXN, TXN_NESTING_MAX } from '../../src/wire/client-txn.js'
import { preEncoded } from '../../src/wire/codec.js'
import { PutRequest, RequestOp, TxnRequest, TxnResponse } from '../../src/wire/rpc.js'
import { openFixture } from '../store/backend/store-fixture.js'
import { nestedTxn } from './nested-txn.js'

const requestPut = PutRequest.create({ key: Buffer.from('deep'), value: Buffer.from('v') })

test('a transaction at the maximum depth passes all checks', async () => {
  const request = ClientTxnRequest.decode(nestedTxn(TXN_NESTING_MAX, { requestPut }))
  expect(request).not.toBe(TOO_DEEP_TXN)
  expect(checkTxnRequest(request, TXN_NESTING_MAX - 1)).toBe('TOO_MANY_OPS')
  expect(checkTxnRequest(request, TXN_NESTING_MAX)).toBeUndefined()
  expect(txnCost(request)).toBe(256 + 'deepv'.length)
  const { store } = await openFixture()
  const applied = runAtOnce(applyTxn(store, request, () => false))
  expect(store.countNow('deep', '')).toBe(1)
  if (applied.kind !== 'done') throw new Error(applied.code)
  const response = TxnResponse.decode(TxnResponse.encode(applied.response))
  const namespace = new KeyNamespace(Buffer.from('app/'))
  expect(namespace.innerTxn(response).succeeded).toBe(true)
  expect(TxnRequest.encode(namespace.outerTxn(request)).length).toBeGreaterThan(TXN_NESTING_MAX)
})

test.each([TXN_NESTING_MAX + 1, 3_000, 30_000])('%d nesting levels give TOO_MANY_OPS', (depth) => {
  const request = ClientTxnRequest.decode(nestedTxn(depth, { requestPut }))
  expect(request).toBe(TOO_DEEP_TXN)
  expect(checkTxnRequest(request, Number.POSITIVE_INFINITY)).toBe('TOO_MANY_OPS')
})

test('the depth limit also applies to the failure branch', () => {
  const deepest = preEncoded<TxnRequest>(nestedTxn(TXN_NESTING_MAX, { requestPut }))
  const request = TxnRequest.encode({ failure: [RequestOp.create({ requestTxn: deepest })] })
  expect(ClientTxnRequest.decode(request)).toBe(TOO_DEEP_TXN)
})

test('wide transactions are decoded, and truncated ones fail as usual', () => {
  const wide = TxnRequest.encode({
    compare: [{ key: Buffer.from('deep') } as never],
    success: Array.from({ length: 2_000 }, () => ({ requestPut }) as never),
  })
  expect(ClientTxnRequest.decode(wide).success).toHaveLength(2_000)
  expect(() => ClientTxnRequest.decode(wide.subarray(0, wide.length - 1))).toThrow('unexpected EOF')
})
