// Goal: the size of live keys is known without reading their rows. Method: compare with the actual
// row sizes.

import { beforeEach, expect, test } from 'vitest'
import { leaseId } from '../../../src/base/ids.js'
import type { MvccStore } from '../../../src/core/mvcc/mvcc-store.js'
import { bytes, NO_LEASE, openFixture, put, remove } from '../../store/backend/store-fixture.js'

let store: MvccStore
beforeEach(async () => {
  store = (await openFixture()).store
  for (const [at, key] of ['a', 'b', 'c', 'd', 'e'].entries()) put(store, key, 'v'.repeat(at * 50))
  put(store, 'b', 'shorter')
  remove(store, 'c')
})

const rowBytes = (key: string, revision = 0): number => {
  const range = store.range({ key, end: '', revision })
  return range.kind === 'range' ? (range.kvs[0]?.length ?? 0) : 0
}

test('reports the live bytes of one key, and of a range in steps', () => {
  const { liveBytes } = store
  const [a, b, d, e] = ['a', 'b', 'd', 'e'].map((key) => rowBytes(key)) as [
    number,
    number,
    number,
    number,
  ]
  expect(['a', 'b', 'c', 'none'].map((key) => liveBytes.of(key))).toEqual([a, b, 0, 0])
  const historyBytes = rowBytes('b', 3) + rowBytes('c', 4)
  const all = { bytes: a + b + d + e, keys: 4, historyBytes, next: undefined }
  expect(liveBytes.within('a', '\0', 100)).toEqual(all)
  expect(liveBytes.within('a', '\0', 7)).toEqual(all)
  expect(liveBytes.within('a', 'e', 100)).toEqual({ ...all, bytes: a + b + d, keys: 3 })
  // Old values and tombstones count as visited rows.
  expect(liveBytes.within('a', '\0', 4)).toEqual({ ...all, bytes: a + b, keys: 2, next: 'd' })
})

test('predicts the row size for another value or lease', () => {
  const lease = leaseId(0x7f00_0000_0000_0000n)
  for (const length of [0, 1, 127, 128, 20_000]) {
    const expected = store.liveBytes.ifReplaced('b', length, undefined)
    put(store, 'b', 'v'.repeat(length))
    expect(rowBytes('b')).toBe(expected)
  }
  expect(store.liveBytes.ifReplaced('b', undefined, lease)).toBe(rowBytes('b') + 10)
  expect(store.liveBytes.ifReplaced('c', 1, undefined)).toBe(0)
})

test('reports the size before each event, also if a transaction changes a key twice', () => {
  const { liveBytes } = store
  const before = store.currentRevision
  const transaction = store.begin()
  transaction.put(bytes('new'), bytes('1'), NO_LEASE)
  transaction.put(bytes('a'), bytes('long'.repeat(50)), NO_LEASE)
  transaction.deleteRange('b', 'e')
  transaction.put(bytes('b'), bytes('back'), NO_LEASE)
  const events = [...transaction.end().events]
  expect(events.map((event) => [event.type, event.key, liveBytes.before(event)])).toEqual([
    ['PUT', 'new', 0],
    ['PUT', 'a', rowBytes('a', before)],
    ['DELETE', 'b', rowBytes('b', before)],
    ['DELETE', 'd', rowBytes('d', before)],
    ['PUT', 'b', 0],
  ])
})

test('reports the size before each of several puts of one key in a transaction', () => {
  const before = rowBytes('e')
  const transaction = store.begin()
  for (const value of ['1', '22', '333']) transaction.put(bytes('e'), bytes(value), NO_LEASE)
  const events = [...transaction.end().events]
  const expected = [before, ...events.slice(0, 2).map(({ kv }) => kv.length)]
  expect(events.map((event) => store.liveBytes.before(event))).toEqual(expected)
  put(store, 'e', 'later')
  expect(events.map((event) => store.liveBytes.before(event))).toEqual(expected)
})

test('reports 0 bytes before the put that recreates a deleted key', () => {
  const transaction = store.begin()
  transaction.put(bytes('c'), bytes('back'), NO_LEASE)
  expect([...transaction.end().events].map((event) => store.liveBytes.before(event))).toEqual([0])
})
