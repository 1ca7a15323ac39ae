// Goal: a collection frees what it says, on each version of V8: some take every collection with options for a small one.
// Method: V8's own report of each collection;
// old objects of which few are left on each page.
import { setImmediate as turn } from 'node:timers/promises'
import { GCProfiler, getHeapStatistics } from 'node:v8'
import { expect, test } from 'vitest'
import { collectGarbage } from '../../src/runtime/garbage-collection.js'

test.each([
  ['minor', 'Scavenge'],
  ['major', 'MarkSweepCompact'],
  ['compact', 'MarkSweepCompact'],
] as const)('a %s collection runs %s', (type, gcType) => {
  // Finishes any marking that V8 has started by itself.
  collectGarbage('major')
  const profiler = new GCProfiler()
  profiler.start()
  collectGarbage(type)
  const types = profiler.stop().statistics.map((collection) => collection.gcType)
  expect(new Set(types)).toEqual(new Set([gcType]))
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
