// Goal: a watcher that starts at a past revision gets each event once, in whole revisions, or a
// compaction error. Method: read a small store in batches.
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import type { EventsOutcome } from '../../../src/core/mvcc/events-since.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { Segment } from '../../../src/store/segments/segment.js'
import {
  bytes,
  closed,
  flushed,
  NO_LEASE,
  openFixture,
  put,
  remove,
} from '../../store/backend/store-fixture.js'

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

/** Adds revisions of another key, which make the index cheaper than a scan. */
function addOtherRevisions(store: MvccStore): void {
  for (let count = 0; count < 100; count++) put(store, 'other', '')
}

const eventsOf = (outcome: EventsOutcome) =>
  outcome.kind === 'events'
    ? outcome.events.map(({ type, key, modRevision, sub, isCreate, kv }) => {
        return { type, key, modRevision, sub, isCreate, kv: [...kv] }
      })
    : expect.unreachable(outcome.kind)

test('a read of a few keys returns what a scan has for them, and nothing else', async () => {
  const key = fc.constantFrom('a', 'b', 'c', 'd')
  const range = fc.record({ key, end: fc.constantFrom('', '', 'b', 'c', 'e') })
  const change = fc.oneof(range, fc.uniqueArray(key, { minLength: 1 }))
  const history = fc.record({
    changes: fc.array(change, { maxLength: 15 }),
    ranges: fc.array(range, { minLength: 1, maxLength: 3 }),
    from: fc.integer({ min: 2, max: 10 }),
    isRestarted: fc.boolean(),
  })
  await fc.assert(
    fc.asyncProperty(history, async ({ changes, ranges, from, isRestarted }) => {
      const first = await openFixture()
      for (const [at, one] of changes.entries()) {
        const transaction = first.store.begin()
        if (!Array.isArray(one)) transaction.deleteRange(one.key, one.end)
        else for (const name of one) transaction.put(bytes(name), bytes(`${at}`), NO_LEASE)
        transaction.end()
      }
      addOtherRevisions(first.store)
      await flushed(first.backend, true)
      if (isRestarted) await closed(first.backend)
      const { store } = isRestarted ? await openFixture({ engines: first.engines }) : first
      store.compact(from - 1)
      const wanted = { from, to: store.currentRevision, revisionsMax: 1000 }
      const expected = eventsOf(await read(store, wanted)).filter(({ key: name }) =>
        ranges.some(({ key: start, end }) => (end ? name >= start && name < end : name === start)),
      )
      const outcome = await read(store, { ...wanted, ranges })
      expect(eventsOf(outcome)).toEqual(expected)
      expect(outcome).toMatchObject({ nextRevision: wanted.to + 1 })
    }),
  )
})

test('a read of a few keys keeps its limits, and notices a compaction', async () => {
  const store = await filled()
  addOtherRevisions(store)
  const ranges = [{ key: 'b', end: 'e' }]
  const wanted = { from: 2, to: store.currentRevision, revisionsMax: 1000, ranges }
  expect(eventsOf(await read(store, wanted))).toHaveLength(4)
  expect(await read(store, { ...wanted, bytesMax: 1 })).toMatchObject({ nextRevision: 3 })
  expect(eventsOf(await read(store, { ...wanted, eventsMax: 2 }))).toHaveLength(2)
  const reading = read(store, wanted)
  store.compact(4)
  expect(await reading).toEqual({ kind: 'compacted', compactRevision: 4 })
})

test('a full batch reads the rest of its revision, and no later block', async () => {
  const { store, backend } = await openFixture()
  const large = bytes('x'.repeat(300_000))
  for (const keys of ['ab', 'c']) {
    const transaction = store.begin()
    for (const key of keys) transaction.put(bytes(key), large, NO_LEASE)
    transaction.end()
  }
  await flushed(backend)
  const reads = vi.spyOn(Segment.prototype, 'readBlock')
  expect(await pieces(store, { revisionsMax: 1 })).toEqual([['2 a', '2 b'], ['3 c']])
  const { length } = reads.mock.calls
  reads.mockRestore()
  expect(length).toBe(3)
})
