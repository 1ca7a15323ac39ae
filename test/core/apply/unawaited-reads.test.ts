// Goal: a member on which no client waits reads nothing for a response, yet reaches the same state and the same errors.
// Method: the same transactions on two MVCC stores.

import { expect, test, vi } from 'vitest'
import { revision } from '../../../src/base/ids.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { applyTxn } from '../../../src/core/mvcc/txn/txn-request.js'
import { Compare, PutRequest, RangeRequest, RequestOp, TxnRequest } from '../../../src/wire/rpc.js'
import { bytes, openFixture, put } from '../../store/backend/store-fixture.js'

const ALL = { key: bytes('a'), rangeEnd: bytes('z') }
const rangeAt = (at: number) =>
  RequestOp.create({ requestRange: RangeRequest.create({ ...ALL, revision: revision(at) }) })
const putOp = RequestOp.create({
  requestPut: PutRequest.create({ key: bytes('a'), value: bytes('new'), prevKv: true }),
})
const deleteOp = RequestOp.create({ requestDeleteRange: { ...ALL, key: bytes('c'), prevKv: true } })
const nested = (operation: RequestOp) =>
  RequestOp.create({ requestTxn: TxnRequest.create({ success: [operation] }) })
const exists = Compare.create({ ...ALL, target: 'VERSION', result: 'GREATER' })

async function applyAll(isAwaited: boolean) {
  const { store, backend } = await openFixture({ hashesCompactions: false })
  for (const key of ['a', 'b', 'c', 'd']) put(store, key, 'old')
  store.compact(3)
  const getRow = vi.spyOn(backend.rows, 'getRow')
  const outcomes = [
    [putOp, rangeAt(2)],
    [putOp, nested(rangeAt(6))],
    [putOp, rangeAt(3), nested(deleteOp), rangeAt(0)],
  ].map((success) => {
    const request = TxnRequest.create({ compare: [exists], success })
    const outcome = runAtOnce(applyTxn(store, request, () => false, isAwaited))
    return outcome.kind === 'failed' ? outcome.code : outcome.result.events.length
  })
  const rowsRead = getRow.mock.calls.length
  return { outcomes, rowsRead, hash: await hashOf(store), counts: store.counts }
}

const hashOf = (store: MvccStore) => new Promise((resolve) => store.hashKv(0, resolve))

test('a transaction that no client awaits reads no row, and has the same effect', async () => {
  const awaited = await applyAll(true)
  expect(awaited.outcomes).toEqual(['COMPACTED', 'FUTURE_REVISION', 3])
  expect(awaited.rowsRead).toBeGreaterThan(0)
  expect(await applyAll(false)).toEqual({ ...awaited, rowsRead: 0 })
})
