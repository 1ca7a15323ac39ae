// Goal: an index that is written in parts gives the same store back, and parts that do not belong together are refused.
// Method: one history; stores that take its index over in parts of several sizes, and parts that are cut, swapped or left out.
import { beforeEach, expect, test } from 'vitest'
import { leaseId } from '../../../../src/base/ids.js'
import { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import {
  bytes,
  compacted,
  type Fixture,
  NO_LEASE,
  openFixture,
  PlainAttachments,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'

let fixture: Fixture
beforeEach(async () => {
  fixture = await openFixture({ hashesCompactions: false })
  const { store } = fixture
  for (let at = 0; at < 60; at++) put(store, `key${at % 12}`, `${at}`.repeat(at))
  put(store, 'key', 'short', leaseId(7n))
  put(store, 'kez', 'as long', leaseId(-1n))
  const transaction = store.begin()
  for (const key of ['key3', 'a', 'key11', 'b']) transaction.put(bytes(key), bytes('x'), NO_LEASE)
  transaction.end()
  remove(store, 'key5', 'key8')
  put(store, 'key6', 'again')
})

/** The whole index, with about so many revisions a part. */
function partsOf(store: MvccStore, revisionsMax: number): Uint8Array[] {
  const parts = store.indexParts(revisionsMax)
  const all: Uint8Array[] = []
  for (let part = parts?.next(); part !== undefined; part = parts?.next()) {
    if (part === 'lost') throw new Error('lost')
    all.push(part)
  }
  return all
}

/** A store without rows of its own, which takes over parts of the fixture's. */
function begin() {
  const attachments = new PlainAttachments()
  const store = new MvccStore({ rows: fixture.backend.rows, attachments })
  const rows = { rowCount: 0, tombstoneCount: 0, valueBytes: 0 }
  const last = fixture.store.currentRevision
  const take = (part: Uint8Array): boolean => store.restoreIndexPart(part, last, rows)
  return { store, attachments, rows, take }
}

/** What readers see at every revision from `from` on, and how much there is. */
function seen(store: MvccStore, from = 1): unknown {
  const { currentRevision, liveKeyCount, revisionCount } = store
  const read = (more: { revision?: number; isKeysOnly?: boolean }): unknown => {
    const range = store.range({ key: '\0', end: '\0', ...more })
    return range.kind === 'range' ? range.kvs.map(text) : range
  }
  const states: unknown[] = []
  for (let at = from; at <= currentRevision; at++) states.push(read({ revision: at }))
  const heads = read({ isKeysOnly: true })
  return { currentRevision, liveKeyCount, revisionCount, states, heads }
}

test.each([1, 2, 7, 1000])('parts of %i revisions give the same store', (revisionsMax) => {
  const { store, attachments, rows, take } = begin()
  for (const part of partsOf(fixture.store, revisionsMax)) {
    const before = rows.rowCount
    expect(take(part)).toBe(true)
    // Changes of one transaction stay together.
    expect(rows.rowCount - before).toBeLessThan(revisionsMax + 4)
  }
  store.finishRestore()
  expect(seen(store)).toEqual(seen(fixture.store))
  expect([...attachments.leases].sort()).toEqual([...fixture.attachments.leases].sort())
  expect(rows).toMatchObject({ rowCount: fixture.store.revisionCount, tombstoneCount: 3 })
  // Sixty values of up to 118 bytes, each with its key and revisions.
  const values = Array.from({ length: 60 }, (_, at) => `${at}`.length * at)
  const total = values.reduce((sum, length) => sum + length, 0)
  expect(rows.valueBytes).toBeGreaterThan(total)
  expect(rows.valueBytes).toBeLessThan(total + 70 * 30)
  expect(store.isCompacting).toBe(false)
  put(store, 'key5', 'after')
  expect(store.range({ key: 'key5', end: '' })).toMatchObject({ count: 1 })
})

test.each([
  1, 3, 1000,
])('each key of parts of %i revisions is found by its name', (revisionsMax) => {
  const keys = [3, 40, 9, 1500, 1030, 40, 5000, 4].flatMap((length, at) =>
    ['', `${at}`, `${at}\0\0\0\0x`].map((end) => 'n'.repeat(length) + end),
  )
  for (const key of [...keys, ...keys]) put(fixture.store, key, 'value')
  const { store, take } = begin()
  expect(partsOf(fixture.store, revisionsMax).every(take)).toBe(true)
  store.finishRestore()
  const sizes = ({ liveBytes }: MvccStore): number[] => keys.map((key) => liveBytes.of(key))
  expect(sizes(store)).toEqual(sizes(fixture.store))
  expect(sizes(store)).not.toContain(0)
})

test('long keys end a part before it has all its revisions', () => {
  for (let at = 0; at < 25; at++) put(fixture.store, `${at}`.repeat(4000), 'x')
  const parts = partsOf(fixture.store, 1000)
  expect(parts.length).toBeGreaterThan(2)
  const { store, take } = begin()
  expect(parts.every(take)).toBe(true)
  store.finishRestore()
  const { currentRevision } = store
  expect(seen(store, currentRevision)).toEqual(seen(fixture.store, currentRevision))
})

test('a part that is cut off is refused, except where a key ends', async () => {
  const small = await openFixture()
  for (const key of ['a', 'b', 'ab', 'b']) put(small.store, key, 'x')
  const [part = new Uint8Array()] = partsOf(small.store, 1000)
  let accepted = 0
  for (let length = 0; length < part.length; length++)
    if (begin().take(part.subarray(0, length))) accepted++
  // Before the first key, and behind `a` and `ab`.
  expect(accepted).toBe(3)
})

test('parts in another order, twice, or without one between them are refused', () => {
  const parts = partsOf(fixture.store, 2)
  const isWhole = (some: readonly Uint8Array[]): boolean => some.every(begin().take)
  expect(isWhole(parts)).toBe(true)
  expect(isWhole([...parts].reverse())).toBe(false)
  for (const [at, part] of parts.entries()) {
    expect(isWhole([...parts.slice(0, at + 1), part])).toBe(false)
  }
  // `key0` has five revisions, and goes on in the next parts.
  const first = parts.findIndex((part) => text(part).includes('key0'))
  expect(isWhole(parts.filter((_, at) => at !== first + 1))).toBe(false)
})

test('a store begins anew once parts are forgotten', () => {
  const { store, attachments, take } = begin()
  for (const part of partsOf(fixture.store, 5).slice(0, 3)) take(part)
  store.discardIndexParts()
  expect([store.currentRevision, store.revisionCount]).toEqual([1, 0])
  for (const part of partsOf(fixture.store, 1000)) expect(take(part)).toBe(true)
  store.finishRestore()
  expect(seen(store)).toEqual(seen(fixture.store))
  expect(attachments.leases.size).toBe(2)
})

test('a key that a compaction takes between two parts makes the parts useless', () => {
  const { store } = fixture
  const parts = store.indexParts(1)
  for (let part = parts?.next(); ; part = parts?.next()) {
    if (part === undefined || part === 'lost') throw new Error('no part ends in key5')
    if (text(part).includes('key5')) break
  }
  store.compact(store.currentRevision)
  while (store.compactSome(1000) !== 'done');
  expect(parts?.next()).toBe('lost')
})

test('a compaction is carried out again only where its rows are back', async () => {
  const { store } = fixture
  const before = partsOf(store, 1000)
  // The deletion of three keys, and one that the compaction is exactly at.
  const at = remove(store, 'b')
  store.compact(at)
  await compacted(store)
  expect(store.freedRowCount).toBeGreaterThan(40)
  put(store, 'key1', 'later')
  for (const [parts, isBack] of [
    [partsOf(store, 1000), false],
    [before, true],
  ] as const) {
    const restored = begin()
    for (const part of parts) restored.take(part)
    restored.store.finishRestore()
    expect([restored.store.compactedRevision, restored.store.isCompacting]).toEqual([at, isBack])
    if (!isBack) expect(seen(restored.store, at)).toEqual(seen(store, at))
  }
})

test('an index whose leases are lost is not written', () => {
  const restored = begin()
  restored.attachments.attach = () => undefined
  for (const part of partsOf(fixture.store, 1000)) restored.take(part)
  restored.store.finishRestore()
  expect(restored.store.indexParts(1000)).toBeUndefined()
})

test('a part has the documented bytes: each key without what it shares with the one before', async () => {
  const { store } = await openFixture()
  for (const key of ['St', 'Stop', 'Sup'])
    put(store, key, '', key === 'Sup' ? leaseId(7n) : NO_LEASE)
  remove(store, 'Stop')
  expect(partsOf(store, 1000).map((part) => [...part])).toEqual([
    [
      ...[0, 2, ...bytes('St'), 2, ...[1, 2, 0], ...[2, 0, 10]],
      ...[2, 2, ...bytes('op'), 4, ...[0], ...[3, 0, 12], ...[2, 1, 6]],
      ...[1, 2, ...bytes('up'), 2, ...[1, 4, 1, 7], ...[4, 0, 13]],
    ],
  ])
  expect(partsOf(store, 1)).toHaveLength(4)
  expect(partsOf((await openFixture()).store, 1)).toEqual([])
})

/** Key `a` with so many revisions behind; the newest is a put. */
const living = (count: number) => [0, 1, 97, 2 * count, 1, 2, 0]

test.each([
  ['nothing wrong', [...living(2), 2, 0, 9, 0, 2, 9], true],
  ['the highest sub revision', [0, 1, 97, 2, 0, 2, 0xff, 0xff, 0xff, 0xff, 0x0f, 9], true],
  ['a sub revision beyond it', [...living(1), 2, 0x80, 0x80, 0x80, 0x80, 0x10, 9], false],
  ['a key without revisions', living(0), false],
  ['one revision twice', [...living(2), 2, 0, 9, 0, 0, 9], false],
  ['a tombstone of a key that lives', [...living(1), 2, 1, 9], false],
  ['a put of a key that is deleted', [0, 1, 97, 2, 0, 2, 0, 9], false],
  ['a key that shares more than there is', [1, 1, 97, 2, 1, 2, 0, 2, 0, 9], false],
])('a part with %s is judged by its content', (_, part, isTaken) => {
  expect(begin().take(Uint8Array.from(part))).toBe(isTaken)
})

test.each([
  [2, false],
  [3, true],
])('a lone tombstone at revision 2 is left over from a compaction at %i: %s', (at, isBack) => {
  fixture.store.compact(at)
  while (fixture.store.compactSome(1000) !== 'done');
  const { store, take } = begin()
  take(Uint8Array.from([0, 1, 97, 2, 0, 2, 1, 3]))
  store.finishRestore()
  expect(store.isCompacting).toBe(isBack)
})
