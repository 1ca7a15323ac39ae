// Goal: a bulk deletion of thousands of keys, whose rows are prepared in chunks, equals deleting
// each key. Method: two stores with the same history; one deletes the range, the other each key in
// one transaction.
import { expect, test } from 'vitest'
import { leaseId } from '../../../../src/base/ids.js'
import type { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import type { StoreEvent } from '../../../../src/core/mvcc/store-event.js'
import {
  applied,
  closed,
  compacted,
  type Fixture,
  flushed,
  hashKvOf,
  NO_LEASE,
  openFixture,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'

/** More than a thousand live keys are deleted at once. */
const KEYS = 1600
const FIRST = 200
const END = 1500
const keyOf = (at: number): string => `k${String(at).padStart(5, '0')}`

/** Some keys are written twice, some are deleted, and some are attached to a lease. */
async function openFilled(): Promise<Fixture> {
  const fixture = await openFixture({ hashesCompactions: false })
  for (let at = 0; at < KEYS; at++) {
    put(fixture.store, keyOf(at), 'v', at % 7 === 0 ? leaseId(5n) : NO_LEASE)
    if (at % 3 === 0) put(fixture.store, keyOf(at), 'again')
    if (at % 5 === 0) remove(fixture.store, keyOf(at))
  }
  return fixture
}

const isLive = (at: number): boolean => at % 5 !== 0
const LIVING = Array.from({ length: END - FIRST }, (_, at) => FIRST + at).filter(isLive).length

function deleteMany(store: MvccStore): readonly StoreEvent[] {
  const transaction = store.begin()
  transaction.put(Buffer.from('first'), Buffer.from('x'), NO_LEASE)
  expect(transaction.deleteRange(keyOf(FIRST), keyOf(END))).toBe(LIVING)
  expect(transaction.deleteRange(keyOf(FIRST), keyOf(END))).toBe(0)
  transaction.put(Buffer.from('last'), Buffer.from('x'), NO_LEASE)
  return [...transaction.end().events]
}

function deleteEach(store: MvccStore): readonly StoreEvent[] {
  const transaction = store.begin()
  transaction.put(Buffer.from('first'), Buffer.from('x'), NO_LEASE)
  for (let at = FIRST; at < END; at++) transaction.deleteRange(keyOf(at), '')
  transaction.put(Buffer.from('last'), Buffer.from('x'), NO_LEASE)
  return [...transaction.end().events]
}

const shown = (events: readonly StoreEvent[]): readonly string[] =>
  events.map(
    ({ type, key, modRevision, sub, kv }) => `${type} ${key} ${modRevision}.${sub} ${text(kv)}`,
  )

const past = (store: MvccStore): Promise<readonly StoreEvent[]> =>
  new Promise((resolve, reject) => {
    const to = store.currentRevision
    store.eventsSince({ from: to - 5, to, revisionsMax: 100 }, (outcome) => {
      if (outcome.kind === 'events') resolve(outcome.events)
      else reject(new Error(outcome.kind))
    })
  })

test('a bulk deletion equals single deletions in events, counts, leases, history and hash', async () => {
  const [many, each] = [await openFilled(), await openFilled()]
  expect(shown(deleteMany(many.store))).toEqual(shown(deleteEach(each.store)))
  for (const { store } of [many, each]) put(store, keyOf(FIRST + 1), 'new')
  const compare = async (): Promise<void> => {
    expect(shown(await past(many.store))).toEqual(shown(await past(each.store)))
    expect(await hashKvOf(many.store, 0)).toEqual(await hashKvOf(each.store, 0))
    for (const revision of [0, many.store.currentRevision - 2]) {
      const [one, other] = [many, each].map(({ store }) => {
        const range = store.range({ key: 'a', end: 'z', revision })
        return range.kind === 'range' ? range.kvs.map(text) : range
      })
      expect(one).toEqual(other)
    }
  }
  await compare()
  expect([...many.attachments.leases]).toEqual([...each.attachments.leases])
  expect(many.store.liveKeyCount).toBe(each.store.liveKeyCount)
  expect(many.store.countNow(keyOf(100), keyOf(1550))).toBe(80 + 40 + 1)
  expect(many.backend.inUseBytes).toBe(each.backend.inUseBytes)
  await Promise.all([flushed(many.backend), flushed(each.backend)])
  await compare()
})

test('a bulk deletion is flushed in one batch, and later changes go into the next', async () => {
  const { backend, engines, store } = await openFilled()
  await flushed(backend)
  const before = store.currentRevision
  applied(backend, 1)
  deleteMany(store)
  let isWritten = false
  const writing = flushed(backend).then(() => {
    isWritten = true
  })
  await new Promise(setImmediate)
  put(store, 'behind', 'x')
  applied(backend, 2)
  expect([backend.isFlushDue, backend.writtenIndex, isWritten]).toEqual([false, 0, false])
  await writing
  expect(backend.writtenIndex).toBe(1)
  await closed(backend)
  const again = await openFixture({ engines })
  expect(again.store.currentRevision).toBe(before + 2)
  expect(again.store.countNow(keyOf(FIRST), keyOf(END))).toBe(0)
})

test('a bulk deletion can be compacted before its flush, and no row reappears', async () => {
  const { backend, engines, store } = await openFilled()
  deleteMany(store)
  put(store, 'behind', 'x')
  store.compact(store.currentRevision)
  await compacted(store)
  const { liveKeyCount } = store
  expect(store.revisionCount).toBe(liveKeyCount)
  await closed(backend)
  const again = await openFixture({ engines })
  expect([again.store.revisionCount, again.store.liveKeyCount]).toEqual([
    liveKeyCount,
    liveKeyCount,
  ])
})
