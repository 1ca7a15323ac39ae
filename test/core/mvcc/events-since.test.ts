// Goal: a watcher that starts at a past revision gets each event once, in whole revisions, or a
// compaction error. Method: read a small store in batches.
import { expect, test } from 'vitest'
import type { EventsOutcome } from '../../../src/core/mvcc/events-since.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { bytes, NO_LEASE, openFixture, put, remove } from '../../store/backend/store-fixture.js'

type Wanted = Parameters<MvccStore['eventsSince']>[0]

const read = (store: MvccStore, wanted: Wanted): Promise<EventsOutcome> =>
  new Promise((resolve) => store.eventsSince(wanted, resolve))

/** All events as `revision key`, grouped by the batch that returned them. */
async function pieces(store: MvccStore, limits: Omit<Wanted, 'from' | 'to'>): Promise<string[][]> {
  const all: string[][] = []
  const to = store.currentRevision
  for (let from = 2; from <= to; ) {
    const outcome = await read(store, { from, to, ...limits })
    if (outcome.kind !== 'events') throw new Error(outcome.kind)
    all.push(outcome.events.map(({ key, modRevision }) => `${modRevision} ${key}`))
    from = outcome.nextRevision
  }
  return all
}

/** Revisions 2 to 5: a put, two puts in one transaction, a deletion, a large put. */
async function filled(): Promise<MvccStore> {
  const { store } = await openFixture()
  put(store, 'a', '1')
  const transaction = store.begin()
  for (const key of ['b', 'c']) transaction.put(bytes(key), bytes('2'), NO_LEASE)
  transaction.end()
  remove(store, 'b')
  put(store, 'd', 'x'.repeat(100))
  return store
}

test('a batch has whole revisions, and at least one regardless of its limits', async () => {
  const store = await filled()
  const all = ['2 a', '3 b', '3 c', '4 b', '5 d']
  expect(await pieces(store, { revisionsMax: 10 })).toEqual([all])
  expect(await pieces(store, { revisionsMax: 2 })).toEqual([all.slice(0, 3), all.slice(3)])
  expect(await pieces(store, { revisionsMax: 10, bytesMax: 1 })).toEqual([
    ['2 a'],
    ['3 b', '3 c'],
    ['4 b'],
    ['5 d'],
  ])
})

test('events below the compacted revision are unavailable, and those at it are readable', async () => {
  const store = await filled()
  store.compact(4)
  const wanted = { to: 5, revisionsMax: 10 }
  expect(await read(store, { from: 3, ...wanted })).toEqual({
    kind: 'compacted',
    compactRevision: 4,
  })
  expect(await read(store, { from: 4, ...wanted })).toMatchObject({ kind: 'events' })
})

test('a compaction during the read fails it', async () => {
  const store = await filled()
  const outcome = read(store, { from: 2, to: 5, revisionsMax: 10 })
  store.compact(5)
  expect(await outcome).toEqual({ kind: 'compacted', compactRevision: 5 })
})
