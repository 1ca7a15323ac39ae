// Goal: a member pauses for a major collection only where garbage could get it killed. Method: the
// memory checks of a server on a fake clock, with a given memory use and a spy on the collector.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { anonymousBytes } from '../../../src/platform/process/memory-use.js'
import { collectGarbage } from '../../../src/runtime/garbage-collection.js'
import type { ServerParts } from '../../../src/server/run/server-parts.js'
import { watchMemory } from '../../../src/server/run/watch-memory.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

vi.mock('../../../src/platform/process/memory-use.js')
vi.mock('../../../src/runtime/garbage-collection.js')

const MIB = 1024 ** 2

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const use = (mebibytes: number) => vi.mocked(anonymousBytes).mockReturnValue(mebibytes * MIB)
const majorCount = (): number =>
  vi.mocked(collectGarbage).mock.calls.filter(([type]) => type === 'major').length

function start(limit: number, used: number, isAlone = true, log = new MemoryLog()): MemoryBudget {
  const memoryBudget = new MemoryBudget()
  const timers = {
    every: (ms: number, task: () => void) => setInterval(task, ms),
    later: (ms: number, task: () => void) => setTimeout(task, ms),
  }
  const config = { memoryLimitBytes: limit * MIB }
  const parts = { memoryBudget, timers, config, isAlone, log }
  use(used)
  watchMemory({ ...parts, closers: { add: vi.fn() } } as unknown as ServerParts)
  vi.advanceTimersByTime(1000)
  vi.mocked(collectGarbage).mockClear()
  return memoryBudget
}

test.each([
  { limit: 128, used: 100, body: 3, count: 1 },
  { limit: 128, used: 100, body: 1, count: 0 },
  { limit: 128, used: 60, body: 3, count: 0 },
  { limit: 256, used: 210, body: 10, count: 0 },
])('$count collections before a body of $body MiB, at $used of $limit MiB', (row) => {
  start(row.limit, row.used).beforeParsing?.(row.body * MIB)
  expect(majorCount()).toBe(row.count)
})

test('an embedded member parses a large body without a collection', () => {
  start(128, 100, false).beforeParsing?.(3 * MIB)
  expect(majorCount()).toBe(0)
})

test.each([
  ['once beyond a quarter of the free memory', 230, true, 1],
  ['never within that quarter', 228, true, 0],
  ['never above a limit that is not enforced', 260, true, 0],
  ['never in a program that embeds the member', 240, false, 0],
])('growth between samples is collected %s', (_title, used, isAlone, count) => {
  start(256, 220, isAlone)
  use(used)
  vi.advanceTimersByTime(200)
  expect(majorCount()).toBe(count)
})

test.each([
  { bytes: 512, warns: true },
  { bytes: 524_288, warns: true },
  { bytes: 0, warns: false },
  { bytes: 128 * MIB, warns: false },
])('a limit of $bytes bytes is reported as a missing unit: $warns', ({ bytes, warns }) => {
  const log = new MemoryLog()
  start(bytes / MIB, 50, true, log)
  expect(JSON.stringify(log.lines).includes('write 512MiB, not 512')).toBe(warns)
})
