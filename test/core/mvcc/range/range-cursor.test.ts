// Goal: a large range is read at one revision, in chunks that each visit a bounded number of keys.
// Method: 2,500 keys.
import { expect, test, vi } from 'vitest'
import type { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import { RangeCursor } from '../../../../src/core/mvcc/range/range-cursor.js'
import type { RangeQuery } from '../../../../src/core/mvcc/range/range-query.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import {
  bytes,
  NO_LEASE,
  openFixture,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'

/** Keys from `1000` on at revision 2; `1001` is written again at revision 3. */
async function filled(count: number) {
  const fixture = await openFixture({ hashesCompactions: false })
  const transaction = fixture.store.begin()
  for (let at = 0; at < count; at++) transaction.put(bytes(`${1000 + at}`), bytes('v'), NO_LEASE)
  transaction.end()
  put(fixture.store, '1001', 'w')
  return fixture
}

function open(store: MvccStore, query: Partial<RangeQuery>): RangeCursor {
  const cursor = store.openRange({ key: '\0', end: '\0', ...query })
  if (!(cursor instanceof RangeCursor)) throw new Error(cursor.code)
  return cursor
}

async function slices(cursor: RangeCursor, kvsMax: number): Promise<(readonly Uint8Array[])[]> {
  const all: (readonly Uint8Array[])[] = []
  for (let isEnd = false; !isEnd; ) {
    isEnd = await new Promise((resolve) =>
      cursor.next(kvsMax, (slice) => {
        if ('code' in slice) throw new Error(slice.code)
        all.push(slice.kvs)
        resolve(slice.isEnd)
      }),
    )
  }
  return all
}

const sizes = async (cursor: RangeCursor, kvsMax: number) =>
  (await slices(cursor, kvsMax)).map(({ length }) => length)
const shown = (kv: Uint8Array): string => {
  const { key, value, version } = KeyValue.decode(kv)
  return `${text(key)}=${text(value)}/${version}`
}

test('a chunk ends after 2,000 keys, or at the limit if the count is known', async () => {
  const { store } = await filled(2100)
  expect(await sizes(open(store, {}), 9999)).toEqual([2000, 100])
  for (const revision of [3, 2]) {
    const cursor = open(store, { limit: 5, revision })
    expect([await sizes(cursor, 9999), cursor.count, cursor.revision]).toEqual([[5], 2100, 3])
  }
  // With more deletions than remaining keys, counting visits all keys.
  remove(store, '1010', '\0')
  const cursor = open(store, { limit: 5, revision: 2 })
  expect([await sizes(cursor, 9999), cursor.count]).toEqual([[5, 0], 2100])
})

test.each([2, 3])('a rewind reads revision %i again, despite later writes', async (revision) => {
  const { store } = await filled(6)
  const cursor = open(store, { key: '1001', limit: 3, revision })
  remove(store, '1002')
  const expected = [[revision === 2 ? '1001=v/1' : '1001=w/2', '1002=v/1'], ['1003=v/1']]
  for (let round = 0; round < 2; round++) {
    expect((await slices(cursor, 2)).map((kvs) => kvs.map(shown))).toEqual(expected)
    expect([await sizes(cursor, 2), cursor.count]).toEqual([[0], 5])
    cursor.rewind()
  }
  expect(store.openReadCount).toBe(1)
  cursor.close()
  expect(store.openReadCount).toBe(0)
  expect(() => cursor.next(1, () => undefined)).toThrow('closed')
})

test('a keys-only cursor reads a row only if its key has changed since the revision', async () => {
  const { store, backend } = await filled(3)
  const reads = vi.spyOn(backend.rows, 'getRows')
  const [kvs = []] = await slices(open(store, { revision: 2, isKeysOnly: true }), 9)
  expect(kvs.map(shown)).toEqual(['1000=/1', '1001=/1', '1002=/1'])
  expect(reads.mock.calls.map(([mains, subs]) => [mains, subs])).toEqual([[[2], [1]]])
})

test('a cursor cannot be opened at a future or compacted revision', async () => {
  const { store } = await filled(1)
  store.compact(3)
  expect([2, 4].map((revision) => store.openRange({ key: 'a', end: 'b', revision }))).toEqual([
    { kind: 'failed', code: 'COMPACTED' },
    { kind: 'failed', code: 'FUTURE_REVISION' },
  ])
})
