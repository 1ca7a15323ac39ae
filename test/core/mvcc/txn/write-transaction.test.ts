// Goal: a transaction reports each change once, and updates lease attachments only if they change.
// Method: record its events and its lessor calls.
import { expect, test, vi } from 'vitest'
import { leaseId, revision } from '../../../../src/base/ids.js'
import { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import type { StoreEvent } from '../../../../src/core/mvcc/store-event.js'
import { KeyValue } from '../../../../src/wire/mvccpb.js'
import { Compare } from '../../../../src/wire/rpc.js'
import {
  bytes,
  NO_LEASE,
  openFixture,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'

const shown = ({ type, key, modRevision, sub, isCreate }: StoreEvent): string =>
  `${modRevision}.${sub} ${isCreate ? 'CREATE' : type} ${key}`

/** A store that uses a bulk deletion for three keys or more. */
async function withRuns() {
  const { backend, attachments } = await openFixture()
  const runs: { keys: Iterable<string> }[] = []
  const rows = new Proxy(backend.rows, {
    get: (all, name) => {
      if (name !== 'tombstones') return Reflect.get(all, name).bind(all)
      const append = ({ keys }: { keys: Iterable<string> }) => runs.push({ keys })
      return { keysMin: 3, append }
    },
  })
  const store = new MvccStore({ rows, attachments, hashesCompactions: false })
  store.finishRestore()
  return { store, attachments, runs }
}

test('a key is attached or detached only when its lease changes', async () => {
  const { store, attachments } = await openFixture()
  const [attach, detach] = [vi.spyOn(attachments, 'attach'), vi.spyOn(attachments, 'detach')]
  for (const lease of [0n, 1n, 1n, 2n, 0n, 3n]) put(store, 'a', 'v', leaseId(lease))
  put(store, 'b', 'v')
  remove(store, 'a', 'c')
  expect(attach.mock.calls.map(([lease]) => lease)).toEqual([1n, 2n, 3n])
  expect(detach.mock.calls.map(([slot]) => 'ab'[slot])).toEqual(['a', 'a', 'a', 'b'])
  expect(attachments.leases.size).toBe(0)
})

test('changes before, between and after bulk deletions keep their order', async () => {
  const { store, attachments, runs } = await withRuns()
  for (const key of 'abcdefgh') put(store, key, 'v', key === 'b' ? leaseId(1n) : NO_LEASE)
  const transaction = store.begin()
  transaction.put(bytes('x'), bytes('v'), NO_LEASE)
  const counts = [
    ['a', 'd'],
    ['d', 'f'],
    ['f', 'i'],
  ] as const
  expect(counts.map(([key, end]) => transaction.deleteRange(key, end))).toEqual([3, 2, 3])
  transaction.put(bytes('x'), bytes('w'), NO_LEASE)
  const { events } = transaction.end()
  const deleted = [...'abcdefgh'].map((key, at) => `10.${at + 1} DELETE ${key}`)
  expect([...events].map(shown)).toEqual(['10.0 CREATE x', ...deleted, '10.9 PUT x'])
  expect([events.length, attachments.leases.size]).toEqual([10, 0])
  expect(runs.map(({ keys }) => [...keys].join(''))).toEqual(['abc', 'fgh'])
})

test('a transaction throws if it is used after its end', async () => {
  const transaction = (await openFixture()).store.begin()
  transaction.end()
  expect(() => transaction.deleteRange('a', '')).toThrow('after its end')
})

test('events read from history equal the live events, including previous values', async () => {
  const { store, backend } = await openFixture({ hashesCompactions: false })
  const live = ['1', '2', undefined, '3'].flatMap((value) => {
    const transaction = store.begin()
    if (value === undefined) transaction.deleteRange('a', '')
    else transaction.put(bytes('a'), bytes(value), NO_LEASE)
    return [...transaction.end().events]
  })
  const read = await new Promise<readonly StoreEvent[]>((resolve) =>
    store.eventsSince({ from: 2, to: 5, revisionsMax: 9 }, (outcome) =>
      resolve(outcome.kind === 'events' ? outcome.events : []),
    ),
  )
  const expected = ['2.0 CREATE a', '3.0 PUT a', '4.0 DELETE a', '5.0 CREATE a']
  expect([live.map(shown), read.map(shown)]).toEqual([expected, expected])
  expect(read.map(({ kv }) => text(kv))).toEqual(live.map(({ kv }) => text(kv)))
  // A delete event is encoded once for all watchers.
  expect(live[2]?.kv).toBe(live[2]?.kv)
  const before = () =>
    live.map((event) => store.prevKv(event)).map((kv) => kv && text(KeyValue.decode(kv).value))
  expect(before()).toEqual([undefined, '1', '2', undefined])
  store.compact(3)
  const reads = vi.spyOn(backend.rows, 'getRow')
  expect([before(), reads.mock.calls]).toEqual([
    [undefined, undefined, '2', undefined],
    [[3, 0, true]],
  ])
})

test('a comparison with an unknown operator succeeds', async () => {
  const { store } = await openFixture()
  put(store, 'a', 'v')
  const compare = Compare.create({ key: bytes('a'), target: 'MOD', modRevision: revision(9) })
  const comparisons = store.comparisons([{ ...compare, result: 'UNKNOWN' }])
  expect(comparisons.evaluate({ keys: 1, bytes: 1 })).toBe(true)
})

test.each([
  ['VERSION', { version: 1 }],
  ['CREATE', { result: 'LESS', createRevision: revision(5) }],
  ['MOD', { result: 'LESS', modRevision: revision(5) }],
  ['VALUE', { value: bytes('v') }],
] as const)('an interrupted comparison of %s continues at its revision', async (target, operand) => {
  const { store } = await openFixture()
  for (const key of ['a', 'b', 'c']) put(store, key, 'v')
  const compares = [Compare.create({ key: bytes('a'), rangeEnd: bytes('z'), target, ...operand })]
  const comparisons = store.comparisons(compares)
  const step = () => comparisons.evaluate({ keys: 2, bytes: 100 })
  expect(step()).toBeUndefined()
  remove(store, 'c')
  for (const key of ['c', 'c', 'd']) put(store, key, 'w')
  expect(step()).toBe(true)
  expect(store.comparisons(compares).evaluate({ keys: 9, bytes: 100 })).toBe(false)
})
