// Goal: a lightly loaded member pauses to release memory only near its limit. Method: samples on a
// fake clock, with a real memory monitor, and a spy on the collector.
import { expect, test, vi } from 'vitest'
import { collectGarbage } from '../../../src/runtime/garbage-collection.js'
import { releaseMemoryWhenIdle } from '../../../src/server/memory/idle-release.js'
import { ProcessMemoryMonitor } from '../../../src/server/memory/process-memory-monitor.js'

vi.mock('../../../src/runtime/garbage-collection.js')

test.each([
  ['without a limit', undefined, false],
  ['far below its limit', 2 ** 40, false],
  ['at its limit', 2 ** 20, true],
])('a member with 20 writes per second %s', (_title, limitBytes, isReleased) => {
  const memory = new ProcessMemoryMonitor(limitBytes)
  memory.sample()
  vi.mocked(collectGarbage).mockClear()
  const member = { appliedBytes: 0, appliedIndex: 0, dropCaches: vi.fn() }
  const every = vi.fn()
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs }
  releaseMemoryWhenIdle({ member, memory, clock, timers: { every }, heapRoom: undefined })
  for (nowMs = 1000; nowMs <= 30_000; nowMs += 1000) {
    member.appliedIndex += 20
    every.mock.calls[0]?.[1]()
  }
  expect(member.dropCaches.mock.calls.length > 0).toBe(isReleased)
  expect(vi.mocked(collectGarbage).mock.calls.length > 0).toBe(isReleased)
})
