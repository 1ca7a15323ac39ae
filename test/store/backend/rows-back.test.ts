// Goal: a start finishes a compaction whose rows are still present, as they can be in an imported database. Method: a
// backend that records a finished compaction without having deleted its rows.
import { expect, test } from 'vitest'
import { compactionMeta } from '../../../src/core/mvcc/compaction.js'
import { encodeRowKey } from '../../../src/core/mvcc/row-key.js'
import { closed, compacted, openFixture, put, remove } from './store-fixture.js'

test('a start removes the rows that a finished compaction should have removed', async () => {
  const { engines, backend, store } = await openFixture()
  for (const value of ['one', 'two', 'three']) put(store, 'changed', value)
  put(store, 'deleted', 'value')
  remove(store, 'deleted')
  const last = put(store, 'other', 'value')
  backend.rows.putMeta(compactionMeta.finished, encodeRowKey(last, 0, false))
  await closed(backend)

  const again = await openFixture({ engines })
  expect([again.store.isCompacting, again.store.revisionCount]).toEqual([true, 6])
  await compacted(again.store)
  await closed(again.backend)
  const third = await openFixture({ engines })
  expect([third.store.isCompacting, third.store.revisionCount]).toEqual([false, 2])
})
