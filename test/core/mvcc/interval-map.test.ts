// Goal: an interval map finds exactly the items whose interval covers a key. Method: compare with a
// plain list.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { IntervalMap } from '../../../src/core/mvcc/interval-map.js'

interface Entry {
  readonly key: string
  readonly end: string
  readonly item: number
}

const covers = (entry: Entry, key: string): boolean => {
  if (entry.end === '') return entry.key === key
  if (entry.end === '\0') return key >= entry.key
  return key >= entry.key && key < entry.end
}

const keys = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\0', '\xff'), maxLength: 3 })
const entries = fc.record({
  key: keys,
  end: fc.oneof(fc.constant(''), fc.constant('\0'), keys),
  item: fc.integer({ min: 0, max: 3 }),
  isRemoval: fc.boolean(),
})

test('matches a plain list under random additions and removals', () => {
  fc.assert(
    fc.property(fc.array(entries, { maxLength: 60 }), fc.array(keys), (steps, probes) => {
      const map = new IntervalMap<number>()
      let naive: Entry[] = []
      for (const { key, end, item, isRemoval } of steps) {
        const same = (entry: Entry): boolean =>
          entry.key === key && entry.end === end && entry.item === item
        const wasThere = naive.some(same)
        if (isRemoval) {
          expect(map.remove(key, end, item)).toBe(wasThere)
          naive = naive.filter((entry) => !same(entry))
        } else {
          expect(map.add(key, end, item)).toBe(!wasThere)
          if (!wasThere) naive.push({ key, end, item })
        }
      }
      expect(map.count).toBe(naive.length)
      for (const probe of [...probes, ...steps.map((step) => step.key)]) {
        const found: number[] = []
        map.forEachMatch(probe, (item) => found.push(item))
        const expected = naive.filter((entry) => covers(entry, probe)).map((entry) => entry.item)
        expect(found.sort()).toEqual(expected.sort())
        expect(map.matches(probe)).toBe(expected.length > 0)
      }
    }),
    { numRuns: 300 },
  )
})

test('finds one match among many intervals without visiting the others', () => {
  const map = new IntervalMap<number>()
  for (let at = 0; at < 20_000; at++) {
    const key = `k${String(at).padStart(6, '0')}`
    map.add(key, `${key}~`, at)
  }
  const found: number[] = []
  map.forEachMatch('k012345/x', (item) => found.push(item))
  expect(found).toEqual([12345])
})

test('the remaining intervals are found after each removal', () => {
  const map = new IntervalMap<number>()
  const intervals = Array.from({ length: 60 }, (_, at) => {
    const start = (at * 7) % 20
    const end = start + 1 + (at % 5)
    return { start: 100 + start, end: at % 9 === 0 ? '\0' : `${100 + end}`, item: at }
  })
  for (const { start, end, item } of intervals) expect(map.add(`${start}`, end, item)).toBe(true)
  while (intervals.length > 0) {
    for (let key = 100; key < 126; key++) {
      const found: number[] = []
      map.forEachMatch(`${key}`, (item) => found.push(item))
      const expected = intervals.filter(
        ({ start, end }) => start <= key && (end === '\0' || `${key}` < end),
      )
      expect(found.sort()).toEqual(expected.map(({ item }) => item).sort())
      expect(map.matches(`${key}`)).toBe(expected.length > 0)
    }
    for (const { start, end, item } of intervals.splice(intervals.length >> 1, 6)) {
      expect(map.remove(`${start}`, end, item + 100)).toBe(false)
      expect(map.remove(`${start}`, end, item)).toBe(true)
      expect(map.remove(`${start}`, end, item)).toBe(false)
    }
    expect(map.count).toBe(intervals.length)
  }
})

test('removing one item keeps the others under the same key', () => {
  const map = new IntervalMap<number>()
  expect([1, 2, 2, 3].map((item) => map.add('a', '', item))).toEqual([true, true, false, true])
  expect([4, 2, 1].map((item) => map.remove('a', '', item))).toEqual([false, true, true])
  expect([map.remove('b', '', 3), map.matches('a')]).toEqual([false, true])
  expect([map.remove('a', '', 3), map.matches('a'), map.count]).toEqual([true, false, 0])
  map.add('a', '', 5)
  expect([map.remove('a', '', 6), map.matches('a')]).toEqual([false, true])
  expect([map.remove('a', '', 5), map.matches('a')]).toEqual([true, false])
})

test.each([
  ['ascending', (at: number) => at],
  ['descending', (at: number) => 999 - at],
])('a lookup needs few comparisons among 1,000 intervals added in %s order, also after removals', (_, placeOf) => {
  const map = new IntervalMap<number>()
  const name = (at: number): string => `k${1000 + at}`
  const places = Array.from({ length: 1000 }, (_, at) => placeOf(at))
  /** The most comparisons for a key that is in no interval. */
  const comparisons = (): number => {
    const counts = [-1, 123, 500, 777, 999].map((at) => {
      let count = 0
      const text = (): string => {
        count++
        return `${name(at)}z`
      }
      const key = { toString: text } as string
      map.forEachMatch(key, () => expect.unreachable())
      expect(map.matches(key)).toBe(false)
      return count
    })
    return Math.max(...counts)
  }
  for (const at of places) map.add(name(at), `${name(at)}m`, at)
  expect(comparisons()).toBeLessThan(100)
  // Removed wide intervals must not keep subtrees in the search.
  for (const at of places) map.add(name(at), at % 2 === 0 ? 'z' : '\0', at)
  for (const at of places) map.remove(name(at), at % 2 === 0 ? 'z' : '\0', at)
  expect(comparisons()).toBeLessThan(100)
})
