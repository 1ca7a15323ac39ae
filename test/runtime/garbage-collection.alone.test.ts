// Goal: each collection type has the intended effect on every V8 version, although some run a minor
// GC whenever options are passed. Method: V8's GC profiler, and sparsely used old-space pages.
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

test('a compacting collection releases sparsely used pages', async () => {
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
