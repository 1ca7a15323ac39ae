// Goal: the previous key-values of events are read in bounded chunks. Method: events of real writes.
import { expect, test } from 'vitest'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { STORE_CLOSED } from '../../../src/core/mvcc/store-closed.js'
import type { StoreEvent } from '../../../src/core/mvcc/store-event.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import { bytes, closed, NO_LEASE, openFixture } from '../../store/backend/store-fixture.js'

/** Puts values of these sizes, each at its own revision. */
const eventsOf = (store: MvccStore, sizes: readonly number[]) =>
  sizes.flatMap((size) => {
    const transaction = store.begin()
    transaction.put(bytes('k'), new Uint8Array(size), NO_LEASE)
    return [...transaction.end().events]
  })

async function previousSizes(store: MvccStore, events: readonly StoreEvent[]) {
  const values = await new Promise((done) => store.prevKvs(events, done))
  return Array.isArray(values) ? values.map((kv) => kv && KeyValue.decode(kv).value.length) : values
}

test('an event has a previous value unless it created the key or the value is compacted', async () => {
  const { store } = await openFixture()
  const events = eventsOf(store, [1, 2, 3])
  expect(await previousSizes(store, events)).toEqual([undefined, 1, 2])
  store.compact(3)
  expect(await previousSizes(store, events)).toEqual([undefined, undefined, 2])
})

test('a chunk ends with the value that reaches 1 MiB', async () => {
  const { store } = await openFixture()
  const events = eventsOf(store, [600_000, 600_000, 1, 1])
  expect(await previousSizes(store, events)).toEqual([undefined, 600_000, 600_000])
})

test('a closed store is reported', async () => {
  const { store, backend } = await openFixture()
  const events = eventsOf(store, [1, 2])
  await closed(backend)
  expect(await previousSizes(store, events)).toBe(STORE_CLOSED)
  expect(store.keysPage({ key: 'a', end: 'z' }, 1000)).toBe(STORE_CLOSED)
})
