// Goal: compaction hashes equal etcd's, or an etcd leader would report a healthy member as corrupt.
// Method: compare with the `storing new hash` lines that etcd 3.5.33 logged for the same puts,
// deletions and compactions.
import { expect, test } from 'vitest'
import {
  compacted,
  flushed,
  hashKvOf,
  openFixture,
  put,
  remove,
} from '../../store/backend/store-fixture.js'
import { plainHash, rowsOf } from './plain-hash.js'

/** Compacted revision, the one before, and the hash. */
const OF_ETCD: readonly (readonly [number, number, number])[] = [
  [5, -1, 4013129966],
  [7, 5, 1812246114],
  [10, 7, 730604486],
  [12, 10, 753419525],
  [15, 12, 80138588],
  [17, 15, 1218823655],
  [19, 17, 462855421],
  [22, 19, 1193979352],
  [24, 22, 3451028353],
  [27, 24, 2426090048],
  [29, 27, 2842170888],
  [31, 29, 3062954160],
  [34, 31, 647850341],
  [36, 34, 983257435],
  [39, 36, 2393732481],
]

test('compaction hashes are those of etcd, also where no key is left', async () => {
  const { store } = await openFixture()
  const hashes: (readonly [number, number, number])[] = []
  put(store, 'a', 'the-sound-value')
  put(store, 'b', 'x')
  for (let round = 0; round < 30; round++) {
    put(store, `k${round % 3}`, 'x'.repeat(round))
    if (round % 5 === 4) remove(store, 'a', 'z')
    if (round % 2 === 0) continue
    expect(store.compact(store.currentRevision)).toBeUndefined()
    await compacted(store)
    const [newest] = store.compactionHashes()
    if (newest !== undefined) hashes.push([newest.revision, newest.compactRevision, newest.hash])
  }
  expect(hashes).toEqual(OF_ETCD)
})

test('without live keys, only the hash of a compacted revision is comparable', async () => {
  const { store } = await openFixture()
  expect(store.isHashComparable(0)).toBe(true)
  put(store, 'a', 'x')
  expect(store.isHashComparable(0)).toBe(true)
  remove(store, 'a', 'z')
  expect([store.isHashComparable(0), store.isHashComparable(2)]).toEqual([false, true])
  expect(store.compact(3)).toBeUndefined()
  await compacted(store)
  expect(store.isHashComparable(3)).toBe(true)
})

test('HashKV does not depend on the progress of a compaction', async () => {
  const { backend, store } = await openFixture()
  for (const key of ['a', 'b', 'c']) put(store, key, 'x')
  remove(store, 'a', 'c')
  const compact = store.currentRevision
  expect(store.compact(compact)).toBeUndefined()
  remove(store, 'c')
  const before = await hashKvOf(store, 0)
  while (store.compactSome(1) !== 'more') await new Promise((resolve) => setImmediate(resolve))
  const amid = await hashKvOf(store, 0)
  await compacted(store)
  const after = await hashKvOf(store, 0)
  expect([before, amid].map(({ hash }) => hash)).toEqual([after.hash, after.hash])
  await flushed(backend)
  // No key is live: the remaining rows are hashed, except tombstones up to the compacted revision.
  const left = (await rowsOf({ backend })).filter((row) => row.main > compact || !row.isTombstone)
  expect(after.hash).toBe(plainHash(left))
})
