// Goal: the put, range, delete and transaction metrics count as in etcd, also inside transactions.
// Method: a sequence of requests, compared with the counts of etcd 3.5.33.

import { expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import { applyDeleteRange, applyPut, applyTxn } from '../../../src/core/mvcc/txn/txn-request.js'
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/rpc.js'
import { bytes, openFixture } from '../../store/backend/store-fixture.js'

const putOf = (key: string, more = {}) =>
  PutRequest.create({ key: bytes(key), value: bytes('1'), ...more })
const puts = (...keys: string[]) => keys.map((key) => RequestOp.create({ requestPut: putOf(key) }))
const gets = (...keys: string[]) =>
  keys.map((key) => RequestOp.create({ requestRange: RangeRequest.create({ key: bytes(key) }) }))
const deletion = (key: string, prevKv = false) =>
  DeleteRangeRequest.create({ key: bytes(key), prevKv })
const isVersion = (key: string, version: number) =>
  Compare.create({ key: bytes(key), target: 'VERSION', version: version as never })

test('operations are counted as etcd counts them', async () => {
  const { store } = await openFixture()
  const noLease = () => false
  let before = [0, 0, 0, 0, 0]
  /** The puts, ranges, deletes, transactions and bytes since the last call. */
  const since = () => {
    const { counts } = store
    const now = [counts.puts, counts.ranges, counts.deletes, counts.transactions, counts.putBytes]
    const more = now.map((count, at) => count - (before[at] ?? 0))
    before = now
    return more
  }
  const txn = (init: Parameters<typeof TxnRequest.create>[0]) => {
    runAtOnce(applyTxn(store, TxnRequest.create(init), noLease))
    return since()
  }
  applyPut(store, putOf('a'), noLease)
  expect(since()).toEqual([1, 0, 0, 0, 2])
  applyPut(store, putOf('a', { prevKv: true }), noLease)
  expect(since()).toEqual([1, 1, 0, 1, 2])
  applyPut(store, putOf('none', { ignoreValue: true, value: bytes('') }), noLease)
  expect(since()).toEqual([0, 1, 0, 0, 0])
  applyPut(store, putOf('none', { lease: leaseId(5n) }), noLease)
  expect(since()).toEqual([0, 0, 0, 0, 0])
  runAtOnce(applyDeleteRange(store, deletion('a', true)))
  expect(since()).toEqual([0, 1, 1, 1, 0])
  runAtOnce(applyDeleteRange(store, deletion('a')))
  expect(since()).toEqual([0, 0, 1, 0, 0])

  expect(txn({ success: puts('b') })).toEqual([1, 0, 0, 0, 2])
  const both = { compare: [isVersion('b', 1), isVersion('b', 1)], failure: gets('b') }
  const success = [
    ...puts('b', 'c'),
    ...gets('b'),
    RequestOp.create({ requestDeleteRange: deletion('d') }),
  ]
  expect(txn({ ...both, success })).toEqual([2, 3, 1, 2, 4])
  expect(txn({ ...both, success: puts('b') })).toEqual([0, 2, 0, 0, 0])
  expect(txn({ compare: [isVersion('b', 2)], success: gets('b') })).toEqual([0, 2, 0, 1, 0])
  expect(txn({ success: gets('b') })).toEqual([0, 1, 0, 0, 0])
})

test('a replacement store continues the counters of the old one', async () => {
  const [old, next] = [(await openFixture()).store, (await openFixture()).store]
  applyPut(old, putOf('a', { prevKv: true }), () => false)
  runAtOnce(applyDeleteRange(next, deletion('a')))
  next.counts.addAll(old.counts)
  expect({ ...next.counts }).toEqual({
    ranges: 1,
    puts: 1,
    deletes: 1,
    transactions: 1,
    putBytes: 2,
  })
})
