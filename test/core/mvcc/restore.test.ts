// Goal: a restored store equals the one that wrote the rows. Method: compare what readers see of both, with sealed and
// open segments, and with revisions that need more than 32 bits.
import { expect, test } from 'vitest'
import { leaseId, revision } from '../../../src/base/ids.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { KeyValue } from '../../../src/wire/mvccpb.js'
import {
  bytes,
  closed,
  compacted,
  defer,
  hashKvOf,
  NO_LEASE,
  openFixture,
  put,
  remove,
  text,
} from '../../store/backend/store-fixture.js'
import { SimulatedEngines } from '../../suites/simulation/world/engine.js'
import { plainHash, rowsOf } from './plain-hash.js'

/** What readers see at every revision from `from` on, and the store's counts. */
function seen(store: MvccStore, from: number): unknown {
  const { currentRevision, liveKeyCount, revisionCount } = store
  const states: unknown[] = []
  for (let at = from; at <= currentRevision; at++) {
    for (const isKeysOnly of [true, false]) {
      const range = store.range({ key: '\0', end: '\0', revision: at, isKeysOnly })
      states.push(range.kind === 'range' ? range.kvs.map(text) : range)
    }
  }
  return { currentRevision, liveKeyCount, revisionCount, states }
}

/** Changes of every kind, to existing, deleted and new keys. */
function change(store: MvccStore, round: string): void {
  put(store, `a new one ${round}`, round)
  put(store, 'stays', round, leaseId(3n))
  put(store, `new${round}`, round, leaseId(4n))
  remove(store, 'goes')
  put(store, 'comes back', round)
  put(store, 'goes', round, leaseId(5n))
  remove(store, 'comes back')
  put(store, 'loses its lease', round, round === '1' ? leaseId(6n) : NO_LEASE)
}

test('keys, revisions and leases are restored from sealed and open segments', async () => {
  const engines = new SimulatedEngines(defer, undefined, { segmentBytes: 200 })
  const fixture = await openFixture({ engines })
  for (const round of ['1', '2', '3']) change(fixture.store, round)
  const before = seen(fixture.store, 1)
  await closed(fixture.backend)
  const again = await openFixture({ engines })
  expect(again.engine.segmentFiles.list().size).toBeGreaterThan(3)
  expect(seen(again.store, 1)).toEqual(before)
  expect([...again.attachments.leases].sort()).toEqual([...fixture.attachments.leases].sort())
  expect(again.backend.inUseBytes).toBe(fixture.backend.inUseBytes)
})

test.each([
  2 ** 31 - 4,
  2 ** 32 - 4,
  2 ** 40,
])('a store restored at revision %i continues with the next revisions', async (start) => {
  const old = await openFixture()
  const at = revision(start)
  const first = { key: bytes('first'), createRevision: at, modRevision: at, version: 1 }
  old.backend.rows.appendRow(start, 0, false, KeyValue.encode(KeyValue.create(first)))
  await closed(old.backend)
  const { engines, backend, store } = await openFixture({ engines: old.engines })
  change(store, '1')
  expect(store.currentRevision).toBe(start + 7)
  const current = store.range({ key: 'new1', end: '', isKeysOnly: true })
  const kvs = current.kind === 'range' ? current.kvs.map((kv) => KeyValue.decode(kv)) : []
  const made = { createRevision: start + 3, modRevision: start + 3, version: 1, lease: 4n }
  expect(kvs).toMatchObject([made])
  expect((await hashKvOf(store, 0)).hash).toBe(plainHash(await rowsOf({ backend })))
  expect(store.compact(start + 5)).toBeUndefined()
  await compacted(store)
  const before = seen(store, start + 5)
  await closed(backend)
  const again = await openFixture({ engines })
  expect(seen(again.store, start + 5)).toEqual(before)
  expect([again.store.finishedCompactRevision, again.store.isCompacting]).toEqual([
    start + 5,
    false,
  ])
})
