// Goal: each stream is due once per period, and is not visited earlier. Method: streams without
// watchers, and a fake clock.
import { expect, test } from 'vitest'
import { ProgressSchedule } from '../../../src/member/watch/progress-schedule.js'
import { passMs } from '../../../src/member/watch/watch-limits.js'
import type { WatcherStream } from '../../../src/member/watch/watcher.js'

const NEVER = Number.POSITIVE_INFINITY

function setup() {
  const schedule = new ProgressSchedule({
    intervalMs: 1000,
    entropy: { below: (bound) => bound - 1 },
  })
  const due: string[] = []
  const streamOf = (name: string) => {
    const watchers = () => {
      due.push(name)
      return []
    }
    return {
      progressCount: 0,
      progressPeriodMs: 0,
      progressDueMs: 0,
      watchers,
    } as unknown as WatcherStream
  }
  return { schedule, due, first: streamOf('first'), second: streamOf('second') }
}

test('a period begins with the next run, and is up to a tenth longer than the interval', () => {
  const { schedule, due, first, second } = setup()
  expect([schedule.nextInMs(0), schedule.run(0, 1)]).toEqual([NEVER, false])
  for (const [stream, nowMs] of [
    [first, 0],
    [second, 500],
  ] as const) {
    schedule.add(stream)
    expect([schedule.nextInMs(nowMs), schedule.run(nowMs, 1)]).toEqual([0, true])
  }
  expect([schedule.nextInMs(1000), schedule.run(1098, 1), due]).toEqual([99, false, []])
  expect([schedule.run(1099, 1), due, schedule.nextInMs(1099)]).toEqual([true, ['first'], 500])
  expect([schedule.run(1599, 1), due, schedule.nextInMs(1599)]).toEqual([
    true,
    ['first', 'second'],
    599,
  ])
})

test('a stream is scheduled while one of its watchers wants progress, and keeps its due time', () => {
  const { schedule, due, first, second } = setup()
  for (const stream of [first, first]) schedule.add(stream)
  schedule.run(0, 1)
  schedule.remove(first)
  expect(schedule.nextInMs(0)).toBe(1099)
  schedule.remove(first)
  expect(schedule.nextInMs(0)).toBe(NEVER)
  schedule.add(second)
  schedule.run(500, 1)
  schedule.add(first)
  expect(schedule.nextInMs(500)).toBe(599)
  schedule.remove(first)
  schedule.run(2000, 1)
  expect(due).toEqual(['second'])
})

test('passes run every tenth of the interval, clamped to between 10 and 100 ms', () => {
  expect([1, 100, 500, 600_000].map(passMs)).toEqual([10, 10, 50, 100])
})
