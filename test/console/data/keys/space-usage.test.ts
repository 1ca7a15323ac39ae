// Goal: space usage is summed across pages, in bounded memory even for a million folders.
import { expect, test } from 'vitest'
import { SpaceUsage } from '../../../../console/data/keys/space-usage.js'

test('a folder that spans two pages is summed', () => {
  const sum = new SpaceUsage('')
  sum.add([{ prefix: 'a/', keys: 2, bytes: 10 }])
  sum.add([
    { prefix: 'a/', keys: 1, bytes: 5 },
    { prefix: 'b/', keys: 1, bytes: 100 },
  ])
  expect(sum.total).toEqual({ keys: 4, bytes: 115 })
  expect(sum.largest(1)).toEqual({
    parts: [{ prefix: 'b/', keys: 1, bytes: 100 }],
    rest: { folders: 1, keys: 3, bytes: 15 },
  })
})

test('the smallest folders are merged into a remainder when there are many', () => {
  const sum = new SpaceUsage('')
  for (let from = 0; from < 10_000; from += 1000) {
    const folders = Array.from({ length: 1000 }, (_, at) => ({
      prefix: `${from + at}/`,
      keys: 1,
      bytes: from + at,
    }))
    sum.add([...folders, { prefix: '', keys: 1, bytes: 1 }])
  }
  const { parts, rest } = sum.largest(3)
  expect(parts.map(({ prefix }) => prefix)).toEqual(['9999/', '9998/', '9997/'])
  expect(rest.folders + 3).toBe(10_001)
  expect(sum.total.keys).toBe(10_010)
  const own = sum.largest(5000).parts.find(({ prefix }) => prefix === '')
  expect(own).toEqual({ prefix: '', keys: 10, bytes: 10 })
})
