// Goal: a column stores numbers at any index, and returns 0 elsewhere. Method: indexes around its
// chunk boundaries.
import { expect, test } from 'vitest'
import { CounterColumn, WordColumn } from '../../../src/base/collections/columns.js'

test.each([
  ['counters', CounterColumn, Number.MAX_SAFE_INTEGER],
  ['words', WordColumn, 0xffff_ffff],
])('a column of %s has what was set, and 0 elsewhere', (_, Column, most) => {
  const column = new Column()
  const places = [70_000, 0, 32_767, 32_768]
  for (const place of places) column.set(place, most - place)
  const asked = [...places, 1, 65_536, 1_000_000]
  const expected = [...places.map((place) => most - place), 0, 0, 0]
  expect(asked.map((place) => column.get(place))).toEqual(expected)
  expect(column.getAll(asked)).toEqual(expected)
})
