/** Compares SortedMap with a Map under random operations. Tiny shards make it split and drop them often. */
import fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { SortedMap } from '../../../src/base/collections/sorted-map.js'
import { setSimulationSeam } from '../../../src/base/fault-injection/buggify.js'

const useShardsOf = (entries: number) =>
  setSimulationSeam({ buggify: () => false, mark: () => undefined, threshold: () => entries })
afterEach(() => setSimulationSeam(undefined))

const keyOf = (id: number) => String(id).padStart(6, '0')

function mapOf(count: number): SortedMap<number> {
  const map = new SortedMap<number>()
  for (let id = 0; id < count; id++) map.set(keyOf(id), id)
  return map
}

test('behaves like a Map, in key order', () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', '\xff'), maxLength: 3 })
  const operations = fc.array(fc.tuple(fc.boolean(), key), { size: 'large' })
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), operations, key, key, (size, steps, low, high) => {
      useShardsOf(size)
      const map = new SortedMap<number>()
      const model = new Map<string, number>()
      const snapshots: [Iterable<string>, string[]][] = []
      for (const [at, [isSet, key]] of steps.entries()) {
        if (at % 5 === 0) snapshots.push([map.keySnapshot(), [...model.keys()].sort()])
        const before = model.get(key)
        expect([map.get(key), isSet ? map.set(key, at) : map.delete(key)]).toEqual([before, before])
        if (isSet) model.set(key, at)
        else model.delete(key)
        expect(map.size).toBe(model.size)
      }
      for (const [snapshot, keys] of snapshots) expect([...snapshot]).toEqual(keys)
      const sorted = [...model.keys()].sort()
      expect([...map.keyChunks()].flat()).toEqual(sorted)
      expect([...map]).toEqual(sorted.map((key) => [key, model.get(key)]))
      expect(map.valueArray()).toEqual(sorted.map((key) => model.get(key)))
      expect([...map.values()]).toEqual(map.valueArray())
      const floor = sorted.findLast((key) => key <= low)
      expect(map.floor(low)).toEqual(
        floor === undefined ? floor : { key: floor, value: model.get(floor) },
      )
      const outside = [...map.keysOutside((start, end) => start >= low && end <= high)]
      expect(outside).toEqual(sorted.filter((key) => key < low || key >= high))
    }),
  )
})

test('an iteration that deletes each chunk visits all keys', () => {
  useShardsOf(2)
  const map = mapOf(40)
  const deleted = Array.from(map.keyChunks(), (keys) => keys.map((key) => map.delete(key)))
  expect(deleted.flat()).toEqual([...Array(40).keys()])
  expect(deleted.length).toBeGreaterThan(5)
})

test('the work of skipping depends on the gaps, not on the keys', () => {
  const gaps = Array.from({ length: 100 }, (_, at) => `${keyOf(at * 1000)}-`)
  let checkCount = 0
  const outside = mapOf(100_000).keysOutside((start, end) => {
    checkCount++
    return !gaps.some((gap) => start <= gap && gap < end)
  })
  expect([...outside]).toEqual([])
  expect(checkCount).toBeLessThan(gaps.length * 40)
})
