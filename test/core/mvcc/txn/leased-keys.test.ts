// Goal: a revoke deletes the keys of a large lease in order, whether they were picked from the
// index in steps or sorted at once. Method: a store in which every third key has no lease.
import { expect, test } from 'vitest'
import { bytes, NO_LEASE, openFixture, put } from '../../../store/backend/store-fixture.js'

const KEYS = 33_000
const keyOf = (at: number) => `k${(Math.imul(at, 2654435761) >>> 0).toString(16)}`

test.each([
  ['after all steps', Number.POSITIVE_INFINITY, false],
  ['after one step', 1, false],
  ['after steps at an older revision', Number.POSITIVE_INFINITY, true],
])('the keys of a lease are deleted in order %s', async (_, stepsMax, isStale) => {
  const { store } = await openFixture()
  const filling = store.begin()
  const all = Array.from({ length: KEYS }, (_, at) => keyOf(at))
  for (const key of all) filling.put(bytes(key), bytes(''), NO_LEASE)
  filling.end()
  const lease = { keys: new Set(all.filter((_, at) => at % 3 !== 0)), first: 'k', last: 'l' }

  let stepCount = 0
  while (stepCount < stepsMax && !store.leasedKeys.prepare(lease)) stepCount++
  expect(stepCount).toBe(1)
  if (isStale) {
    lease.keys.delete(keyOf(1))
    lease.keys.add(keyOf(0))
    put(store, keyOf(0), 'attached')
  }
  const transaction = store.begin()
  transaction.deleteLeased(store.leasedKeys.take(lease))
  const deleted = Array.from(transaction.end().events, ({ key }) => key)

  expect(deleted.join()).toBe([...lease.keys].sort().join())
  const kept = all.filter((key) => !lease.keys.has(key))
  for (const end of ['k3', 'k80', 'kc5', 'l']) {
    expect(store.countNow('k', end)).toBe(kept.filter((key) => key < end).length)
  }
})
