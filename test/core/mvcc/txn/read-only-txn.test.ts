// Goal: a read-only transaction that takes several steps has the result of its first revision.
// Method: a comparison over more keys than one step reads, with changes between the steps.
import { expect, test, vi } from 'vitest'
import { revision } from '../../../../src/base/ids.js'
import { ReadOnlyTxn } from '../../../../src/core/mvcc/txn/read-only-txn.js'
import { Compare, RangeRequest, RequestOp, TxnRequest } from '../../../../src/wire/rpc.js'
import { bytes, NO_LEASE, openFixture, put } from '../../../store/backend/store-fixture.js'

/** The key `old` at revisions 2 and 3, and `count` keys from `1000` on at revision 4. */
async function start(count: number, rangeRevision = 0) {
  const { store } = await openFixture({ hashesCompactions: false })
  for (const value of ['2', '3']) put(store, 'old', value)
  const transaction = store.begin()
  for (let at = 0; at < count; at++) transaction.put(bytes(`${1000 + at}`), bytes('v'), NO_LEASE)
  transaction.end()
  const range = { key: bytes('1'), rangeEnd: bytes('9') }
  const requestRange = RangeRequest.create({ key: bytes('old'), revision: revision(rangeRevision) })
  const request = TxnRequest.create({
    compare: [Compare.create({ ...range, target: 'VALUE', value: bytes('v') })],
    success: [RequestOp.create({ requestRange })],
  })
  return { store, txn: new ReadOnlyTxn(store, request) }
}

test('a small transaction has its whole response after one step', async () => {
  const { txn } = await start(10)
  expect(txn.step()).toMatchObject({
    response: { succeeded: true, responses: [{ responseRange: { count: 1 } }] },
    deferred: undefined,
  })
})

test('a large transaction ignores later writes, and defers its reads to its own revision', async () => {
  const { store, txn } = await start(2100)
  expect(txn.step()).toBeUndefined()
  put(store, '3099', 'changed')
  const outcome = txn.step()
  if (outcome?.kind !== 'done') throw new Error('the second step is the last')
  expect([outcome.revision, outcome.response.succeeded]).toEqual([4, true])
  expect([...(outcome.deferred?.values() ?? [])]).toMatchObject([{ position: { main: 4 } }])
})

test('only the first step yields if the read budget is spent', async () => {
  const { store, txn } = await start(10)
  vi.spyOn(store, 'isReadBudgetSpent', 'get').mockReturnValue(true)
  expect(txn.step()).toBeUndefined()
  expect(txn.step()).toMatchObject({ response: { succeeded: true } })
})

test.each([
  [0, 'more'],
  [2, 'waiting'],
])('with a range at revision %d, a compaction at 3 is %s', async (rangeRevision, state) => {
  const { store, txn } = await start(2100, rangeRevision)
  txn.step()
  store.compact(3)
  expect(store.compactSome(1)).toBe(state)
  txn.close()
  expect(store.compactSome(1)).not.toBe('waiting')
})

test('a range at a future revision fails the transaction', async () => {
  const { txn } = await start(10, 5)
  expect(txn.step()).toEqual({ kind: 'failed', code: 'FUTURE_REVISION' })
})
