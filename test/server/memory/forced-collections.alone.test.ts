// Goal: a member pauses for a major collection only where garbage could get it killed, or a write
// rejected. Method: the memory checks of a server on a fake clock, with a given memory use and a
// spy on the collector.
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import { anonymousBytes } from '../../../src/platform/process/memory-use.js'
import { collectGarbage } from '../../../src/runtime/garbage-collection.js'
import { ProcessMemoryMonitor } from '../../../src/server/memory/process-memory-monitor.js'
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

function start(limit: number, used: number, isAlone = true, log = new MemoryLog()): void {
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
}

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

/** With a limit of 512 MiB, a shortage begins at 435 MiB, and a request of 1 MiB needs 24 MiB. */
function rejections(request: number, garbagePeak: number, live: number): boolean[] {
  const monitor = new ProcessMemoryMonitor(512 * MIB)
  vi.mocked(collectGarbage).mockImplementation((type) => void (type === 'major' && use(live)))
  onTestFinished(() => void vi.mocked(collectGarbage).mockReset())
  vi.mocked(collectGarbage).mockClear()
  return [1, 2, 3].map(() => {
    use(garbagePeak)
    monitor.sample()
    return monitor.shouldReject(request * MIB)
  })
}

test.each([
  { request: 1, peak: 420 },
  { request: 0, peak: 440 },
])('garbage up to $peak MiB does not reject a write of $request MiB', ({ request, peak }) => {
  expect(rejections(request, peak, 370)).toEqual([false, false, false])
})

test.each([
  { request: 1, peak: 420, live: 415 },
  { request: 1, peak: 420, live: 400 },
  { request: 0, peak: 440, live: 420 },
])('a collection from $peak to only $live MiB is not repeated at once', (row) => {
  expect(rejections(row.request, row.peak, row.live).at(-1)).toBe(true)
  expect(majorCount()).toBe(1)
})
