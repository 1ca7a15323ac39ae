/** Compares LargeMap with a Map under random operations. Tiny shards make it split and drop them often. */
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { LargeMap } from '../../../src/base/collections/large-map.js'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'

const useShardsOf = (entries: number) =>
  setSimulationSeam({ buggify: () => false, mark: () => undefined, threshold: () => entries })
afterEach(() => setSimulationSeam(undefined))

test('behaves like a Map', () => {
  const operations = fc.array(fc.tuple(fc.boolean(), fc.bigInt(-20n, 20n)), { size: 'large' })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), operations, (shardEntries, steps) => {
      useShardsOf(shardEntries)
      const map = new LargeMap<bigint, number>()
      const model = new Map<bigint, number>()
      for (const [at, [isSet, key]] of steps.entries()) {
        expect([map.has(key), map.get(key)]).toEqual([model.has(key), model.get(key)])
        if (isSet) for (const each of [map, model]) each.set(key, at)
        else expect(map.delete(key)).toBe(model.delete(key))
        expect(map.size).toBe(model.size)
      }
      expect([...map.values()].sort()).toEqual([...model.values()].sort())
      expect(map.valueArray()).toEqual([...map.values()])
    }),
  )
})

test('a small map keeps the insertion order', () => {
  const map = new LargeMap<bigint, bigint>()
  for (const id of [3n, 1n, 2n]) map.set(id, id)
  expect(map.valueArray()).toEqual([3n, 1n, 2n])
})

test('an iteration that deletes each entry visits all of them', () => {
  useShardsOf(2)
  const map = new LargeMap<bigint, bigint>()
  for (let id = 0n; id < 20n; id++) map.set(id, id)
  let visited = 0
  for (const id of map.values()) if (map.delete(id)) visited++
  expect([visited, map.size]).toEqual([20, 0])
})
