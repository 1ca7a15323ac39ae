// Goal: a range reads, decodes and retains only what its response needs. Method: examples, and a
// store that counts its reads.
import { expect, test, vi } from 'vitest'
import { leaseId, revision } from '../../../../src/base/ids.js'
import { RangeOrder } from '../../../../src/core/mvcc/range/range-order.js'
import { isInKeyOrder, queryOf, shapeRange } from '../../../../src/core/mvcc/range/range-request.js'
import type { Encodable } from '../../../../src/wire/codec.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { RangeRequest } from '../../../../src/wire/rpc.js'
import { bytes, openFixture, put, remove, text } from '../../../store/backend/store-fixture.js'

type Asked = Encodable<typeof RangeRequest>
const at = revision

/** Keys a, b and c, created at revisions 2, 3 and 4, and modified at 7, 6 and 5. */
const KVS = ['a', 'b', 'c'].map((key, place) =>
  KeyValue.encode({
    key: bytes(key),
    value: bytes('zxy'.charAt(place)),
    version: 2,
    createRevision: at(2 + place),
    modRevision: at(7 - place),
  }),
)

function ordered(asked: Asked): string {
  const order = new RangeOrder(RangeRequest.create(asked))
  for (const kv of KVS) order.add([kv])
  const kvs = order.next(9).map((kv) => KeyValue.decode(kv))
  return kvs.map(({ key, value }) => text(key) + text(value)).join(' ')
}

test.each<[Asked, boolean, number]>([
  [{}, true, 6],
  [{ limit: 0 }, true, 0],
  [{ limit: -1 }, true, 0],
  [{ sortOrder: 'ASCEND' }, true, 6],
  [{ sortOrder: 'UNKNOWN', sortTarget: 'MOD' }, true, 6],
  [{ sortTarget: 'MOD' }, false, 6],
  [{ sortOrder: 'DESCEND' }, false, 0],
  [{ sortOrder: 'ASCEND', sortTarget: 'MOD' }, false, 0],
  [{ minModRevision: at(1) }, false, 0],
  [{ maxModRevision: at(1) }, false, 0],
  [{ minCreateRevision: at(1) }, false, 0],
  [{ maxCreateRevision: at(1) }, false, 0],
])('%j with a limit of 5 is in key order: %s, and reads %i keys (0 = all)', (asked, is, limit) => {
  const request = RangeRequest.create({ limit: 5, ...asked })
  expect([isInKeyOrder(request), queryOf(request).limit]).toEqual([is, limit])
})

test.each<[Asked, boolean]>([
  [{ sortTarget: 'MOD' }, true],
  [{ sortTarget: 'VALUE' }, false],
  [{ sortTarget: 'VALUE', sortOrder: 'UNKNOWN' }, true],
])('a keys-only range with %j is read without values: %s', (asked, isKeysOnly) => {
  expect(queryOf(RangeRequest.create({ keysOnly: true, ...asked })).isKeysOnly).toBe(isKeysOnly)
})

test.each<[Asked, string]>([
  [{ minModRevision: at(6) }, 'az bx'],
  [{ maxModRevision: at(6) }, 'bx cy'],
  [{ minCreateRevision: at(3) }, 'bx cy'],
  [{ maxCreateRevision: at(3) }, 'az bx'],
  [{ sortTarget: 'VALUE' }, 'bx cy az'],
  [{ sortTarget: 'VALUE', keysOnly: true }, 'b c a'],
  [{ sortTarget: 'VALUE', sortOrder: 'UNKNOWN' }, 'az bx cy'],
  [{ sortTarget: 'UNKNOWN', sortOrder: 'ASCEND' }, 'az bx cy'],
])('%j gives %s', (asked, expected) => {
  expect(ordered(asked)).toBe(expected)
})

test('retains at most the limit from a chunk, and reports the retained bytes', () => {
  const kept = (asked: Asked): number => new RangeOrder(RangeRequest.create(asked)).add(KVS)
  const each = KVS[0]?.length ?? 0
  expect([{}, { limit: 2 }, { minModRevision: at(9) }].map(kept)).toEqual([3 * each, 2 * each, 0])
})

test.each([
  [0, 3, false],
  [2, 2, true],
  [3, 3, false],
])('in key order, with a limit of %i, %i key-values pass undecoded', (limit, count, more) => {
  const kvs = [1, 2, 3].map((byte) => Uint8Array.of(0xff, byte))
  const result = { kind: 'range', kvs, count: 9, revision: 1 } as const
  expect(shapeRange(RangeRequest.create({ limit }), result)).toEqual({
    header: undefined,
    kvs: kvs.slice(0, count),
    more,
    count: 9,
  })
})

test('the count covers the keys that are live at the revision, regardless of the limit', async () => {
  const { store } = await openFixture()
  for (const key of ['a', 'b', 'c', 'd']) put(store, key, 'v')
  remove(store, 'b')
  expect([store.countNow('a', 'd'), store.countNow('a', ''), store.countNow('b', '')]).toEqual([
    2, 1, 0,
  ])
  for (const [revision, count] of [
    [5, 4],
    [6, 3],
    [-1, 3],
  ] as const) {
    const query = { key: 'a', end: '\0', revision }
    expect(store.range({ ...query, limit: 2 })).toMatchObject({ kvs: { length: 2 }, count })
    expect(store.range({ ...query, limit: -1 })).toMatchObject({ kvs: { length: count }, count })
    expect(store.range({ ...query, isCountOnly: true })).toEqual({
      kind: 'range',
      kvs: [],
      count,
      revision: 6,
    })
  }
  expect(store.range({ key: 'a', end: '', isCountOnly: true })).toMatchObject({ kvs: [], count: 1 })
  expect(store.range({ key: 'b', end: '' })).toEqual({
    kind: 'range',
    kvs: [],
    count: 0,
    revision: 6,
  })
})

test.each([
  false,
  true,
])('a read that exceeds its allowance reads no row (keys only: %s)', async (isKeysOnly) => {
  const { store, backend } = await openFixture()
  for (const key of ['a', 'b', 'c', 'd']) put(store, key, 'v')
  const read = (bytes: number) =>
    store.rangeWithin({ key: 'a', end: '\0', isKeysOnly }, { bytes, keys: 4 })
  const rows = vi.spyOn(backend.rows, 'getRow')
  expect([read(20), rows.mock.calls.length]).toEqual([undefined, 0])
  expect(read(100)).toHaveProperty('kvs.length', 4)
})

test('a keys-only range returns a key that is larger than the encoding buffer', async () => {
  const { store } = await openFixture()
  const key = 'k'.repeat(300_000)
  put(store, key, 'v', leaseId(-1n))
  const outcome = store.range({ key, end: '', isKeysOnly: true })
  const head = { createRevision: at(2), modRevision: at(2), version: 1, lease: leaseId(-1n) }
  const kvs = outcome.kind === 'range' ? outcome.kvs : []
  expect(Buffer.concat(kvs).equals(KeyValue.encode({ key: bytes(key), ...head }))).toBe(true)
})

test('a sorted response sets more only if the limit omits keys', () => {
  const result = { kind: 'range', kvs: KVS, count: 3, revision: 7 } as const
  const more = (limit: number) =>
    shapeRange(RangeRequest.create({ limit, sortOrder: 'DESCEND' }), result).more
  expect([2, 3].map(more)).toEqual([true, false])
})

test('a sorted range keeps no more key-values than its limit, over all chunks', () => {
  const order = new RangeOrder(RangeRequest.create({ sortTarget: 'MOD', limit: 2 }))
  const bytes = KVS.reduce((sum, kv) => sum + order.add([kv]), 0)
  expect([order.keptCount, bytes]).toEqual([2, 2 * (KVS[0]?.length ?? 0)])
})
