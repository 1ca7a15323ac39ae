// Goal: the sort orders like the built-in one, and yields by the cost of its comparisons. Method: random and long arrays.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { SORT_SLICE_COST, sortInSlices } from '../../../src/base/scheduling/sliced-sort.js'
import { runAtOnce } from '../../../src/base/scheduling/sliced-work.js'

const ascending = (a: number, b: number): number => a - b

test('sorts like the built-in sort', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(50), { size: 'medium' }), (items) => {
      const expected = items.toSorted(ascending)
      runAtOnce(sortInSlices(items, ascending))
      expect(items).toEqual(expected)
    }),
  )
})

test.each([
  ['ascending', 1],
  ['descending', -1],
])('a slice of the sort of %s items has a bounded cost', (_name, sign) => {
  const items = Array.from({ length: 2000 }, (_, at) => sign * at)
  let count = 0
  const compare = (a: number, b: number): number => {
    count++
    return a - b
  }
  const counts: number[] = []
  for (const _ of sortInSlices(items, compare, () => SORT_SLICE_COST / 100)) {
    counts.push(count)
    count = 0
  }
  expect(Math.max(count, ...counts)).toBeLessThanOrEqual(101)
})
