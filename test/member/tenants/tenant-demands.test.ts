// Goal: a request is charged what it would add to each tenant whose keys it changes. Method: a tenant within another, over a
// store with two keys.
import { beforeAll, expect, test } from 'vitest'
import type { LiveBytes } from '../../../src/core/mvcc/live-bytes.js'
import { TenantAccounts } from '../../../src/member/tenants/tenant-accounts.js'
import { branchOf, netEffectOf, writesOf } from '../../../src/member/tenants/tenant-demands.js'
import type { OperationRequest } from '../../../src/wire/raft-envelope.js'
import * as rpc from '../../../src/wire/rpc.js'
import { bytes, openFixture, put } from '../../store/backend/store-fixture.js'

const accounts = new TenantAccounts(
  ['a', 'ab', 'c'].map((name) => ({ name, prefix: name, limits: {} })),
)
let liveBytes: LiveBytes
beforeAll(async () => {
  const { store } = await openFixture()
  // Rows of 20 bytes each.
  for (const key of ['a1', 'a2']) put(store, key, '8 bytes.')
  liveBytes = store.liveBytes
})

const putting = (key: string, valueBytes = 0, ignoreValue = false) =>
  rpc.PutRequest.create({ key: bytes(key), value: new Uint8Array(valueBytes), ignoreValue })
const deleting = (key: string, end = '') =>
  rpc.DeleteRangeRequest.create({ key: bytes(key), rangeEnd: bytes(end) })
const txn = (success: Partial<rpc.RequestOp>[], failure: Partial<rpc.RequestOp>[] = []) =>
  rpc.TxnRequest.create({
    success: success.map((one) => rpc.RequestOp.create(one)),
    failure: failure.map((one) => rpc.RequestOp.create(one)),
  })

/** Bytes, keys and writes by tenant. */
function demands(asked: OperationRequest) {
  const request = branchOf(asked) ?? []
  const net = netEffectOf(request, { accounts, liveBytes }, () => true).demands
  return Object.fromEntries(
    [...writesOf(request, accounts)].map(([usage, { writes }]) => [
      accounts.ofUsage(usage).tenant.name,
      [net.get(usage)?.bytes ?? 0, net.get(usage)?.keys ?? 0, writes],
    ]),
  )
}

test.each([
  ['a new key', putting('a3', 8), { a: [60, 1, 1] }],
  ['a key of both tenants', putting('ab', 8), { a: [60, 1, 1], ab: [60, 1, 1] }],
  ['a larger value', putting('a1', 9), { a: [41, 0, 1] }],
  ['a value of the same size', putting('a1', 8), { a: [0, 0, 1] }],
  ['an empty value', putting('a1'), { a: [-10, 0, 1] }],
  ['the existing value', putting('a1', 0, true), { a: [0, 0, 1] }],
  ['a key of no tenant', putting('b'), {}],
])('the charge for a put of %s', (_, request, expected) => {
  expect(demands({ operation: 'put', request })).toEqual(expected)
})

test.each([
  ['a key', deleting('a1'), { a: [-20, -1, 1] }],
  ['a range', deleting('a', 'b'), { a: [-40, -2, 1] }],
  ['more than a tenant has', deleting('a', 'z'), {}],
])('the charge for a deletion of %s', (_, request, expected) => {
  expect(demands({ operation: 'deleteRange', request })).toEqual(expected)
})

test('a transaction is charged the maximum of its two branches', () => {
  const nested = txn([], [{ requestPut: putting('a4') }, { requestPut: putting('c1') }])
  const success = [
    { requestPut: putting('a3') },
    { requestTxn: nested },
    { requestRange: rpc.RangeRequest.create() },
  ]
  const failure = [
    { requestPut: putting('a1', 500) },
    { requestDeleteRange: deleting('a2') },
    { requestDeleteRange: deleting('a9') },
  ]
  expect(demands({ operation: 'txn', request: txn(success, failure) })).toEqual({
    a: [512, 2, 2],
    c: [52, 1, 1],
  })
  // A branch that frees something may not be the one that runs.
  const freeing = txn([{ requestDeleteRange: deleting('a1') }])
  expect(demands({ operation: 'txn', request: freeing })).toEqual({ a: [0, 0, 1] })
})

test('a key is credited once, however often it is deleted', () => {
  const deletions = [deleting('a1'), deleting('a1'), deleting('a', 'a2')].map((one) => ({
    requestDeleteRange: one,
  }))
  const nested = { requestTxn: txn(deletions, deletions) }
  for (const branch of [deletions, [nested, nested], [nested, ...deletions]]) {
    const { a } = demands({ operation: 'txn', request: txn(branch, branch) })
    expect(a?.slice(0, 2)).toEqual([-20, -1])
  }
})

test('other requests are charged nothing', () => {
  expect(demands({ operation: 'compaction', request: rpc.CompactionRequest.create() })).toEqual({})
})
