// Goal: a hold keeps its revision readable until it is released or revoked. Method: hold revision 2,
// and compact at revision 3 or 4.
import { expect, test } from 'vitest'
import { RangeCursor } from '../../../../src/core/mvcc/range/range-cursor.js'
import { compacted, openFixture, put } from '../../../store/backend/store-fixture.js'

async function filled() {
  const { store } = await openFixture({ hashesCompactions: false })
  for (const value of ['2', '3', '4']) put(store, 'k', value)
  return store
}

test('a hold blocks a later compaction until it is released', async () => {
  const store = await filled()
  const hold = store.hold(2)
  store.compact(4)
  expect([store.compactSome(10), hold.isReadable]).toEqual(['waiting', true])
  hold.release()
  expect(hold.isReadable).toBe(false)
  await compacted(store)
})

test('a released hold stays readable while its revision is not compacted', async () => {
  const store = await filled()
  const hold = store.hold(3)
  hold.release()
  store.compact(3)
  expect(hold.isReadable).toBe(true)
})

test('a compacted revision can be held only while another hold protects it', async () => {
  const store = await filled()
  const first = store.hold(2)
  store.compact(4)
  const second = store.hold(2)
  first.release()
  expect([second.isReadable, store.hold(1).isReadable]).toEqual([true, false])
  second.release()
  expect(store.hold(2).isReadable).toBe(false)
})

test('only holds whose client sets the pace are revoked, and idle ones first', async () => {
  const store = await filled()
  const [internal, idle, active, recent] = [
    store.hold(2),
    store.hold(2),
    store.hold(2),
    store.hold(4),
  ]
  for (const hold of [idle, active, recent]) hold.onClientProgress()
  store.compact(4)
  expect(store.revokeHolds('idle')).toBe(0)
  active.onClientProgress()
  expect([store.revokeHolds('idle'), idle.isReadable, active.isReadable]).toEqual([1, false, true])
  active.onClientProgress()
  expect([store.revokeHolds('all'), active.isReadable]).toEqual([1, false])
  expect([internal.isReadable, recent.isReadable]).toEqual([true, true])
})

test('a hold that blocks only a newer compaction is not revoked for the older one', async () => {
  const store = await filled()
  const [older, newer] = [store.hold(2), store.hold(3)]
  for (const hold of [older, newer]) hold.onResponseProgress()
  store.compact(3)
  expect(store.compactSome(10)).toBe('waiting')
  store.compact(4)
  expect([store.revokeHolds('all'), older.isReadable, newer.isReadable]).toEqual([1, false, true])
  expect([store.compactSome(10), store.finishedCompactRevision]).toEqual(['more', 3])
  expect([store.compactSome(10), store.revokeHolds('all')]).toEqual(['waiting', 1])
  await compacted(store)
  expect(store.finishedCompactRevision).toBe(4)
})

test('a cursor whose hold was revoked fails with COMPACTED', async () => {
  const store = await filled()
  const cursor = store.openRange({ key: 'k', end: '', revision: 2 })
  if (!(cursor instanceof RangeCursor)) throw new Error(cursor.code)
  cursor.hold.onClientProgress()
  store.compact(4)
  store.revokeHolds('all')
  await compacted(store)
  expect(await new Promise((done) => cursor.next(1, done))).toMatchObject({ code: 'COMPACTED' })
})
