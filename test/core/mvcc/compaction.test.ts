// Goal: a compaction works in bounded batches, passes etcd's failpoints in order, and keeps the
// last ten hashes. Method: compact small stores batch by batch.
import { expect, test, vi } from 'vitest'
import {
  armFailpoint,
  disarmFailpoint,
  enableFailpoints,
  FAILPOINT_NAMES,
} from '../../../src/base/fault-injection/failpoints.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { compacted, hashKvOf, openFixture, put, remove } from '../../store/backend/store-fixture.js'

const unhashed = async () => (await openFixture({ hashesCompactions: false })).store

/** The number of rows that each batch freed. */
function slices(store: MvccStore, rowsMax: number): number[] {
  const freed: number[] = []
  for (let outcome = 'more'; outcome === 'more'; ) {
    const before = store.freedRowCount
    outcome = store.compactSome(rowsMax)
    freed.push(store.freedRowCount - before)
  }
  return freed
}

test("a compaction passes etcd's failpoints in order", async () => {
  const store = await unhashed()
  put(store, 'a', '1')
  const passed: string[] = []
  const nothing = (): void => undefined
  const print = (line: string) => passed.push(line.replace('failpoint print: compact', ''))
  enableFailpoints({ random: () => 0, sleep: nothing, delay: () => nothing, panic: nothing, print })
  const names = FAILPOINT_NAMES.filter((name) => name.startsWith('compact'))
  for (const name of names) armFailpoint(name, 'print')
  try {
    store.compact(2)
    slices(store, 1)
  } finally {
    for (const name of names) disarmFailpoint(name)
  }
  expect(passed).toEqual([
    ...['BeforeCommitScheduledCompact', 'AfterCommitScheduledCompact'],
    ...['AfterAcquiredBatchTxLock', 'BeforeCommitBatch', 'AfterCommitBatch'],
    ...['AfterAcquiredBatchTxLock', 'BeforeSetFinishedCompact', 'AfterSetFinishedCompact'],
  ])
})

test('a batch counts both freed and kept rows, and a full batch is never the last', async () => {
  const store = await unhashed()
  for (const key of 'aabbccdd') put(store, key, 'v')
  store.compact(store.currentRevision)
  expect(slices(store, 4)).toEqual([2, 2, 0])
})

test('a batch may skip sixteen newer keys for each row of its limit', async () => {
  const store = await unhashed()
  for (let at = 0; at < 65; at++) put(store, `${at}`, 'v')
  store.compact(1)
  expect(slices(store, 2)).toEqual([0, 0, 0])
})

test('a compaction requested during another stays pending until the first completes', async () => {
  const store = await unhashed()
  for (const key of 'aabbaa') put(store, key, 'v')
  expect([store.isCompacting, store.compactSome(9)]).toEqual([false, 'done'])
  store.compact(3)
  expect([store.isCompacting, store.compactSome(1), store.isCompacting]).toEqual([
    true,
    'more',
    true,
  ])
  store.compact(7)
  expect([store.compactSome(9), store.finishedCompactRevision]).toEqual(['more', 3])
  expect([store.compactSome(9), store.finishedCompactRevision]).toEqual(['done', 7])
  expect([store.isCompacting, store.revisionCount]).toEqual([false, 2])
})

test('nothing is freed before its hash is known', async () => {
  const { store } = await openFixture()
  for (const value of '12') put(store, 'a', value)
  store.compact(3)
  expect([store.isCompacting, store.compactSome(9), store.freedRowCount]).toEqual([
    true,
    'waiting',
    0,
  ])
  await compacted(store)
  expect([store.freedRowCount, store.openReadCount]).toEqual([1, 0])
})

test.each([
  ['one by one', true, 14],
  ['at once', false, 11],
])('of 14 compactions requested %s, the last ten hashes are kept, newest first', async (_, waits, scans) => {
  const { store, backend } = await openFixture()
  for (let at = 0; at < 14; at++) put(store, 'a', `${at}`)
  const walks = vi.spyOn(backend.rows, 'rowHasher')
  for (let at = 2; at <= 15; at++) {
    store.compact(at)
    if (waits) await compacted(store)
  }
  await compacted(store)
  expect(store.compactionHashes().map(({ revision }) => revision)).toEqual([
    15, 14, 13, 12, 11, 10, 9, 8, 7, 6,
  ])
  expect(walks).toHaveBeenCalledTimes(scans)
  expect(await hashKvOf(store, 6)).toEqual({
    kind: 'hash',
    hash: store.compactionHashes().at(-1)?.hash,
    revision: 6,
    compactRevision: 5,
    currentRevision: 15,
  })
  await expect(hashKvOf(store, 5)).rejects.toThrow('COMPACTED')
  await expect(hashKvOf(store, 16)).rejects.toThrow('FUTURE_REVISION')
})

test('hashes exclude a tombstone at the compacted revision, before and after rows are freed', async () => {
  const hashes: number[] = []
  for (const keepsTombstoneAtRevision of [true, false]) {
    const { store } = await openFixture({ keepsTombstoneAtRevision, hashesCompactions: false })
    for (const key of 'ab') put(store, key, 'v')
    store.compact(remove(store, 'a'))
    hashes.push((await hashKvOf(store, 4)).hash)
    await compacted(store)
    hashes.push((await hashKvOf(store, -1)).hash)
    expect(store.revisionCount).toBe(keepsTombstoneAtRevision ? 2 : 1)
  }
  expect(new Set(hashes).size).toBe(1)
})

test('a request for compacted events fails at once, without a read', async () => {
  const { store, backend } = await openFixture({ hashesCompactions: false })
  for (const value of '12') put(store, 'a', value)
  store.compact(3)
  const [walks, done] = [vi.spyOn(backend.rows, 'rowCursor'), vi.fn()]
  store.eventsSince({ from: 2, to: 3, revisionsMax: 1 }, done)
  expect([done.mock.calls, walks.mock.calls]).toEqual([
    [[{ kind: 'compacted', compactRevision: 3 }]],
    [],
  ])
})

test.each([-1, 0, 1])('the hash of an empty store is comparable at revision %i', async (at) => {
  const store = await unhashed()
  expect(store.isHashComparable(at)).toBe(true)
  put(store, 'a', 'v')
  expect(store.isHashComparable(at)).toBe(at <= 0)
})

test("the scheduled and finished compaction revisions are stored in etcd's format", async () => {
  const { store, backend } = await openFixture({ hashesCompactions: false })
  const noted = () =>
    ['scheduledCompactRev', 'finishedCompactRev'].map((name) =>
      Buffer.from(backend.rows.getMeta(name) ?? '').toString('hex'),
    )
  const second = '00000000000000025f0000000000000000'
  store.compact(put(store, 'a', 'v'))
  expect(noted()).toEqual([second, ''])
  await compacted(store)
  expect(noted()).toEqual([second, second])
})

test('the revisions of one key are freed in batches, its tombstone last', async () => {
  const { store, backend } = await openFixture({ hashesCompactions: false })
  for (let count = 0; count < 9; count++) put(store, 'a', 'v')
  remove(store, 'a')
  put(store, 'b', 'v')
  const deleteRow = vi.spyOn(backend.rows, 'deleteRow')
  store.compact(store.currentRevision)
  expect(slices(store, 4)).toEqual([4, 4, 2])
  expect(deleteRow.mock.calls.map(([main]) => main)).toEqual([5, 4, 3, 2, 9, 8, 7, 6, 11, 10])
})
