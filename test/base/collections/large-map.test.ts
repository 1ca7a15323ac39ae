/** Compares LargeMap with a Map under random operations. Tiny shards make it split and drop them often. */
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { LargeMap } from '../../../src/base/collections/large-map.js'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'

const useShardsOf = (entries: number) =>
  setSimulationSeam({ buggify: () => false, mark: () => undefined, threshold: () => entries })
afterEach(() => setSimulationSeam(undefined))

test.each([
  ['strings', (id: number) => `key-${id}`],
  ['bigints', (id: number) => BigInt(id - 20)],
])('behaves like a Map of %s', (_, keyOf: (id: number) => string | bigint) => {
  const operations = fc.array(fc.tuple(fc.boolean(), fc.nat(40)), { size: 'large' })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), operations, (shardEntries, steps) => {
      useShardsOf(shardEntries)
      const map = new LargeMap<string | bigint, number>()
      const model = new Map<string | bigint, number>()
      for (const [at, [isSet, id]] of steps.entries()) {
        const key = keyOf(id)
        expect([map.has(key), map.get(key)]).toEqual([model.has(key), model.get(key)])
        if (isSet) for (const each of [map, model]) each.set(key, at)
        else expect(map.delete(key)).toBe(model.delete(key))
        expect(map.size).toBe(model.size)
      }
      expect(new Map(map)).toEqual(model)
      expect(map.valueArray()).toEqual([...map.values()])
      expect([...map.values()]).toEqual([...map.keys()].map((key) => model.get(key)))
    }),
  )
})

test('a small map keeps the insertion order', () => {
  const map = new LargeMap<string, true>()
  for (const key of 'cab') map.set(key, true)
  expect([...map.keys()]).toEqual(['c', 'a', 'b'])
})

test('an iteration that deletes each entry visits all of them', () => {
  useShardsOf(2)
  const map = new LargeMap<bigint, true>()
  for (let id = 0n; id < 20n; id++) map.set(id, true)
  let visited = 0
  for (const key of map.keys()) if (map.delete(key)) visited++
  expect([visited, map.size]).toEqual([20, 0])
})
