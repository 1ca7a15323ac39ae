// Goal: a collection frees what it says, on each version of V8: some take every collection with options for a small one.
// Method: an object that is old when it is let go of, and a weak reference to it;
// old objects of which few are left on each page.
import { setImmediate as turn } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { expect, test } from 'vitest'
import { collectGarbage } from '../../src/platform/garbage.js'

test('only a major collection frees what is old', async () => {
  let held: { text: string } | undefined = { text: 'old' }
  const seen = new WeakRef(held)
  // A weak reference holds its object until the turn ends in which it was read.
  const isThere = async (): Promise<boolean> => {
    await turn()
    return seen.deref() !== undefined
  }
  for (let times = 0; times < 3; times++) {
    collectGarbage('minor')
    await turn()
  }
  held = undefined
  collectGarbage('minor')
  expect(await isThere()).toBe(true)
  await turn()
  collectGarbage('major')
  expect(await isThere()).toBe(false)
})

test('a compacting collection returns the pages that have little left on them', async () => {
  const made = Array.from({ length: 400_000 }, (_, at) => ({ at, text: [at] }))
  for (let times = 0; times < 3; times++) {
    collectGarbage('minor')
    await turn()
  }
  const left = made.filter(({ at }) => at % 100 === 0)
  made.length = 0
  collectGarbage('major')
  const looseBytes = getHeapStatistics().total_heap_size
  collectGarbage('compact')
  expect(getHeapStatistics().total_heap_size).toBeLessThan(looseBytes - 10_000_000)
  expect(left.length).toBe(4000)
})
