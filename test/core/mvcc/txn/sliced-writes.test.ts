// Goal: a transaction that is applied in slices has the same result as one that is applied at once,
// and nothing sees a part of it. Method: random transactions on two stores, one with tiny slices.
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { setSimulationSeam } from '../../../../src/base/fault-injection/buggify.js'
import { runAtOnce } from '../../../../src/base/scheduling/sliced-work.js'
import type { MvccStore } from '../../../../src/core/mvcc/mvcc-store.js'
import { comparedKeys } from '../../../../src/core/mvcc/txn/txn-limits.js'
import { applyDeleteRange, applyTxn } from '../../../../src/core/mvcc/txn/txn-request.js'
import { DeleteRangeRequest, TxnRequest, TxnResponse } from '../../../../src/wire/rpc.js'
import {
  bytes,
  closed,
  hashKvOf,
  openFixture,
  put,
  remove,
  text,
} from '../../../store/backend/store-fixture.js'

afterEach(() => setSimulationSeam(undefined))
const useSlicesOf = (keys: number) =>
  setSimulationSeam({
    buggify: (site) => site === 'backend/few-are-many' && keys > 1,
    mark: () => undefined,
    threshold: (name) => (name === 'txn/slice-keys' ? keys : undefined),
  })

const KEYS = [...'abcdefghijklmnop']
const key = fc.constantFrom(...KEYS).map(bytes)
const range = fc.record({ key, rangeEnd: fc.oneof(key, fc.constantFrom('', '\0').map(bytes)) })
const withPrevious = <Fields extends object>(fields: fc.Arbitrary<Fields>) =>
  fc.tuple(fields, fc.boolean()).map(([rest, prevKv]) => ({ ...rest, prevKv }))
const operation = fc.oneof(
  fc.record({ requestPut: withPrevious(fc.record({ key, value: key })) }),
  fc.record({ requestDeleteRange: withPrevious(range) }),
  fc.record({ requestRange: range }),
)
const compare = range.map((keys) => ({
  ...keys,
  target: 'VALUE',
  result: 'LESS',
  value: bytes('n'),
}))
const txnOf = (init: object) => TxnRequest.decode(TxnRequest.encode(init as TxnRequest))
const operations = fc.array(operation, { maxLength: 6 })
const txn = fc
  .record({
    compare: fc.array(compare, { maxLength: 2 }),
    success: operations,
    failure: operations,
  })
  .map(txnOf)

async function openFilled(keys: readonly string[] = KEYS) {
  const fixture = await openFixture()
  for (const each of keys) put(fixture.store, each, each)
  return fixture
}

/** What readers get at the current revision, by each path. */
function visible(store: MvccStore): unknown[] {
  const all = { key: 'a', end: '\0' }
  const queries = [
    all,
    { ...all, limit: 3 },
    { ...all, isKeysOnly: true },
    { ...all, isCountOnly: true },
  ]
  const cursor = store.openRange(all)
  if ('kind' in cursor) throw new Error(cursor.code)
  const size = cursor.measure()
  cursor.close()
  const ranges = [...queries, ...KEYS.map((key) => ({ key, end: '' }))].map((query) => {
    const outcome = store.range(query)
    return outcome.kind === 'range' ? { ...outcome, kvs: outcome.kvs.map(text) } : outcome
  })
  return [size, cursor.count, ...ranges]
}

function shown(
  outcome: ReturnType<typeof applyTxn> extends Generator<void, infer Result> ? Result : never,
) {
  if (outcome.kind === 'failed') return outcome
  const events = [...outcome.result.events].map(({ type, sub, kv }) => [type, sub, text(kv)])
  return [text(TxnResponse.encode(outcome.response)), events]
}

test('slices change no result, and readers see the old revision until the last one', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(txn, { maxLength: 3 }),
      fc.integer({ min: 1, max: 5 }),
      async (requests, keys) => {
        const [whole, sliced] = [await openFilled(), await openFilled()]
        for (const request of requests) {
          setSimulationSeam(undefined)
          const expected = runAtOnce(applyTxn(whole.store, request, () => true))
          const before = visible(sliced.store)
          useSlicesOf(keys)
          const work = applyTxn(sliced.store, request, () => true)
          let next = work.next()
          for (; next.done !== true; next = work.next())
            expect(visible(sliced.store)).toEqual(before)
          expect(shown(next.value)).toEqual(shown(expected))
          expect(visible(sliced.store)).toEqual(visible(whole.store))
        }
        expect(await hashKvOf(sliced.store, 0)).toEqual(await hashKvOf(whole.store, 0))
      },
    ),
  )
})

test('a backend that closes between two slices has no part of the transaction', async () => {
  const { backend, engines, store } = await openFilled()
  const [before, hash] = [visible(store), await hashKvOf(store, 0)]
  useSlicesOf(8)
  const success = [
    { requestPut: { key: bytes('z') } },
    { requestDeleteRange: { key: bytes('a'), rangeEnd: bytes('z') } },
  ]
  expect(applyTxn(store, txnOf({ success }), () => true).next().done).toBe(false)
  expect(store.openChanges?.length).toBe(5)
  expect(await hashKvOf(store, 0)).toEqual(hash)
  await closed(backend)
  expect(visible((await openFixture({ engines })).store)).toEqual(before)
})

test('a deletion of 10,000 keys takes several slices, and deleted keys cost none', async () => {
  const { store } = await openFilled(Array.from({ length: 10_000 }, (_, at) => `k${at}`))
  const all = { key: bytes('k'), rangeEnd: bytes('l') }
  const compare = [{ ...all, target: 'MOD', result: 'GREATER' }]
  expect([...applyTxn(store, txnOf({ compare }), () => true)]).toHaveLength(2)
  expect([...applyDeleteRange(store, DeleteRangeRequest.create(all))]).toHaveLength(2)
  expect(store.liveKeyCount).toBe(0)
  expect([...applyTxn(store, txnOf({ compare }), () => true)]).toHaveLength(0)
})

test('the compared keys are the live keys of the ranges, along the larger branch', async () => {
  const { store } = await openFilled()
  remove(store, 'a')
  const upTo = (end: string) => ({ key: bytes('a'), rangeEnd: bytes(end) })
  const nested = (end: string) => ({ requestTxn: { compare: [upTo(end)] } })
  const request = txnOf({
    compare: [upTo('e'), upTo('')],
    success: [nested('c'), nested('d')],
    failure: [nested('\0')],
  })
  expect(comparedKeys(request, store, 100)).toBe(3 + 15)
  expect(comparedKeys(request, store, 2)).toBe(3)
})
