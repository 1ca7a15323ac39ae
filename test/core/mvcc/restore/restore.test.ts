// Goal: a store that takes over rows, or an index of them, is the one that wrote them. Method: what readers see of both, with
// rows in front of, inside of and behind a kept index, and revisions that need more than 32 bits.
import { expect, test } from 'vitest'
import { leaseId, revision } from '../../../../src/base/ids.js'
import { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import { PreloadedIndex } from '../../../../src/core/mvcc/restore/preloaded-index.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import {
  bytes,
  closed,
  compacted,
  hashKvOf,
  NO_LEASE,
  openFixture,
  PlainAttachments,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'
import { plainHash, rowsOf } from '../plain-hash.js'

/** What readers see at every revision from `from` on, and how much there is. */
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

/** Changes of every kind, to keys that are there, were there, or are new. */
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

test('rows behind a kept index are taken, except those that its later parts have', async () => {
  const fixture = await openFixture({ hashesCompactions: false })
  change(fixture.store, '1')
  const last = fixture.store.currentRevision
  const parts = fixture.store.indexParts(5)
  const attachments = new PlainAttachments()
  const store = new MvccStore({ rows: fixture.backend.rows, attachments })
  const indexed = { rowCount: 0, tombstoneCount: 0, valueBytes: 0 }
  for (let part = parts?.next(); part !== undefined; part = parts?.next()) {
    expect(store.restoreIndexPart(part as Uint8Array, last, indexed)).toBe(true)
    if (fixture.store.currentRevision === last) change(fixture.store, '2')
  }
  const behind = await rowsOf(fixture, last + 1)
  const taken = behind.filter((row) => store.restoreRow(row))
  const keys = taken.map(({ value }) => text(KeyValue.decode(value).key))
  expect(keys).toEqual([
    ...['a new one 2', 'goes', 'comes back', 'goes', 'comes back', 'loses its lease'],
  ])
  store.finishRestore()
  expect(seen(store, 1)).toEqual(seen(fixture.store, 1))
  expect(store.countNow('a', 'goet')).toBe(3)
  expect([...attachments.leases].sort()).toEqual([...fixture.attachments.leases].sort())
})

test('an index that was read beforehand serves like the rows', async () => {
  const fixture = await openFixture()
  change(fixture.store, '1')
  change(fixture.store, '2')
  const read = new PreloadedIndex({ low: 1, high: 2 })
  for (const row of await rowsOf(fixture)) read.add(row)
  read.end()
  const attachments = new PlainAttachments()
  const store = new MvccStore({ rows: fixture.backend.rows, attachments })
  store.restoreIndex(read)
  store.finishRestore()
  expect(seen(store, 1)).toEqual(seen(fixture.store, 1))
  expect([...attachments.leases].sort()).toEqual([...fixture.attachments.leases].sort())
  change(fixture.store, '3')
  expect(store.range({ key: 'new2', end: '' })).toMatchObject({ count: 1 })
})

test.each([2 ** 31 - 4, 2 ** 32 - 4, 2 ** 40])('goes on behind revision %i', async (start) => {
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
  const attachments = new PlainAttachments()
  const restored = new MvccStore({ rows: backend.rows, attachments })
  const part = store.indexParts(1000)?.next() as Uint8Array
  const rows = { rowCount: 0, tombstoneCount: 0, valueBytes: 0 }
  expect(restored.restoreIndexPart(part, store.currentRevision, rows)).toBe(true)
  restored.finishRestore()
  expect(seen(restored, start)).toEqual(seen(store, start))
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
