// Goal: synchronous readers of many rows stop once the read budget is spent, with unchanged results.
// Method: a store whose budget allows two reads per simulated event-loop iteration.

import { expect, test, vi } from 'vitest'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import { applyTxn } from '../../../src/core/mvcc/txn/txn-request.js'
import { Compare, DeleteRangeRequest, RequestOp, TxnRequest } from '../../../src/wire/rpc.js'
import { bytes, openFixture, put } from '../../store/backend/store-fixture.js'

async function setup() {
  const { store, backend } = await openFixture()
  for (const key of 'abcdefg') put(store, key, 'v')
  const getRow = vi.spyOn(backend.rows, 'getRow')
  Object.defineProperty(backend.rows, 'isReadBudgetSpent', {
    get: () => getRow.mock.calls.length >= 2,
  })
  /** Returns the number of reads in the iteration. */
  const endIteration = (): number => getRow.mock.calls.splice(0).length
  return { store, endIteration }
}

const compare = [
  Compare.create({ key: bytes('a'), rangeEnd: bytes('z'), target: 'VALUE', value: bytes('v') }),
]

test.each([false, true])('a range is left to a cursor (keys only: %s)', async (isKeysOnly) => {
  const { store, endIteration } = await setup()
  const query = { key: 'a', end: 'z', revision: store.currentRevision, isKeysOnly }
  for (const key of 'abcdefg') put(store, key, 'newer')
  expect(store.rangeWithin(query, { bytes: 10_000, keys: 100 })).toBeUndefined()
  expect(endIteration()).toBe(2)
})

test.each(['v', 'other'])('comparisons are evaluated in slices (last value: %s)', async (value) => {
  const { store, endIteration } = await setup()
  put(store, 'g', value)
  const request = TxnRequest.create({
    success: [RequestOp.create({ requestTxn: TxnRequest.create({ compare }) })],
  })
  const work = applyTxn(store, request, () => true)
  const reads: number[] = []
  let next = work.next()
  for (; next.done !== true; next = work.next()) reads.push(endIteration())
  expect(next.value).toMatchObject({
    response: { responses: [{ responseTxn: { succeeded: value === 'v' } }] },
  })
  expect([...reads, endIteration()]).toEqual([2, 2, 2, 1])
})

test.each([
  ['VALUE', 'z', 2],
  ['VALUE', '', 1],
  ['MOD', 'z', 0],
  ['CREATE', 'z', 0],
  ['VERSION', 'z', 0],
] as const)('the first slice of a %s comparison up to %j reads %d rows', async (target, end, count) => {
  const { store, endIteration } = await setup()
  const compare = [
    Compare.create({ key: bytes('a'), rangeEnd: bytes(end), target, result: 'GREATER' }),
  ]
  applyTxn(store, TxnRequest.create({ compare }), () => true).next()
  expect(endIteration()).toBe(count)
})

test('a previous value that cannot be read at once is deferred', async () => {
  const { store } = await setup()
  for (const key of 'ab') store.range({ key, end: '' })
  const requestDeleteRange = DeleteRangeRequest.create({
    key: bytes('a'),
    rangeEnd: bytes('z'),
    prevKv: true,
  })
  const request = TxnRequest.create({ success: [RequestOp.create({ requestDeleteRange })] })
  expect(runAtOnce(applyTxn(store, request, () => true))).toMatchObject({
    response: { responses: [{ responseDeleteRange: { deleted: 7, prevKvs: [] } }] },
    deferred: { size: 1 },
  })
})
