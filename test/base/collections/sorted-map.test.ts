/** Compares SortedMap with a Map under random operations. Tiny shards make it split and drop them often. */
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { SortedMap } from '../../../src/base/collections/sorted-map.js'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'

const useShardsOf = (entries: number) =>
  setSimulationSeam({ buggify: () => false, mark: () => undefined, threshold: () => entries })
afterEach(() => setSimulationSeam(undefined))

test('behaves like a Map, in key order', () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', '\xff'), maxLength: 3 })
  const operations = fc.array(fc.tuple(fc.boolean(), key), { size: 'large' })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), operations, key, (size, steps, low) => {
      useShardsOf(size)
      const map = new SortedMap<number>()
      const model = new Map<string, number>()
      for (const [at, [isSet, key]] of steps.entries()) {
        const before = model.get(key)
        expect([map.get(key), isSet ? map.set(key, at) : map.delete(key)]).toEqual([before, before])
        if (isSet) model.set(key, at)
        else model.delete(key)
        expect(map.size).toBe(model.size)
      }
      const sorted = [...model.keys()].sort()
      expect([...map]).toEqual(sorted.map((key) => [key, model.get(key)]))
      expect(map.valueArray()).toEqual(sorted.map((key) => model.get(key)))
      expect([...map.values()]).toEqual(map.valueArray())
      const floor = sorted.findLast((key) => key <= low)
      expect(map.floor(low)).toEqual(
        floor === undefined ? floor : { key: floor, value: model.get(floor) },
      )
    }),
  )
})
