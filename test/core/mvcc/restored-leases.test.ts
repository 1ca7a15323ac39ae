// Goal: a restore attaches each key to the lease of its newest row, without a second map of all
// leased keys. Method: restore rows one by one, and check the lessor after each.
import { expect, test } from 'vitest'
import { leaseId, revision } from '../../../src/base/ids.js'
import { Lessor } from '../../../src/core/lease/lessor.js'
import { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { bytes, closed, openFixture } from '../../store/backend/store-fixture.js'

/** The slot of the only key. */
const SLOT = 0

test('each restored row moves its key to its own lease at once, if that lease exists', async () => {
  const { backend } = await openFixture({})
  const lessor = new Lessor({ minimumTtl: 1 })
  for (const id of [1n, 2n]) lessor.restore({ ID: leaseId(id), TTL: 60, RemainingTTL: 0 })
  const store = new MvccStore({ rows: backend.rows, attachments: lessor })
  const leasesAfter = ([1n, 2n, 0n, 1n, 9n, 2n, 'deleted', 1n] as const).map((change, at) => {
    const main = at + 2
    const isTombstone = change === 'deleted'
    const live = isTombstone
      ? {}
      : { lease: leaseId(change), createRevision: revision(2), version: 1 }
    const value = KeyValue.encode({ key: bytes('a'), ...live })
    store.restoreRow({ main, sub: 0, isTombstone, value }, value.length)
    return lessor.leaseOf(SLOT)
  })
  expect(leasesAfter).toEqual([1n, 2n, 0n, 1n, 0n, 2n, 0n, 1n])
  expect([lessor.keysOf(leaseId(1n)), lessor.keysOf(leaseId(2n))]).toEqual([['a'], []])
  await closed(backend)
})
