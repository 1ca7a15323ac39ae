// Goal: concurrent HashKV calls for one revision share one computation. Method: count the row
// scans.
import { expect, test, vi } from 'vitest'
import { compacted, hashKvOf, openFixture, put } from '../../store/backend/store-fixture.js'

test('concurrent calls for the same revision share one scan', async () => {
  const { backend, store } = await openFixture()
  const first = put(store, 'a', '1')
  const walks = vi.spyOn(backend.rows, 'rowHasher')
  const early = [hashKvOf(store, first), hashKvOf(store, 0)]
  const last = put(store, 'b', '2')
  const [one, two, other, same] = await Promise.all([
    ...early,
    hashKvOf(store, last),
    hashKvOf(store, 0),
  ])
  expect(walks).toHaveBeenCalledTimes(2)
  expect(two).toEqual(one)
  expect(same).toEqual(other)
  expect(other?.hash).not.toBe(one?.hash)
  // A later call, and one after a compaction, computes the hash again.
  expect(await hashKvOf(store, 0)).toEqual(other)
  expect(walks).toHaveBeenCalledTimes(3)
  store.compact(first)
  const behind = hashKvOf(store, last)
  expect((await behind).compactRevision).toBe(first)
  await compacted(store)
})
