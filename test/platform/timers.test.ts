// Goal: a timer of any length fires on time, and not earlier. Method: fake timers.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { setInterval, setTimeout, sleep } from '../../src/platform/timers.js'

const DAY_MS = 86_400_000

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

test.each([1, 30, 400])('a timeout of %d days fires once, on time', (days) => {
  const work = vi.fn()
  setTimeout(work, days * DAY_MS)
  vi.advanceTimersByTime(days * DAY_MS - 10)
  expect(work).not.toHaveBeenCalled()
  vi.advanceTimersByTime(20)
  expect(work).toHaveBeenCalledOnce()
  vi.advanceTimersByTime(days * DAY_MS)
  expect(work).toHaveBeenCalledOnce()
})

test.each([1, 30, 100])('an interval of %d days fires each time', (days) => {
  const work = vi.fn()
  const timer = setInterval(work, days * DAY_MS)
  vi.advanceTimersByTime(2.5 * days * DAY_MS)
  expect(work).toHaveBeenCalledTimes(2)
  clearInterval(timer)
  vi.advanceTimersByTime(2.5 * days * DAY_MS)
  expect(work).toHaveBeenCalledTimes(2)
})

test('a long timeout can be cleared after its first segment, and an infinite one never fires', () => {
  const work = vi.fn()
  const timer = setTimeout(work, 60 * DAY_MS)
  setTimeout(work, Number.POSITIVE_INFINITY)
  vi.advanceTimersByTime(40 * DAY_MS)
  clearTimeout(timer)
  vi.advanceTimersByTime(40 * DAY_MS)
  expect(work).not.toHaveBeenCalled()
})

test('a sleep ends when its time elapses or its signal aborts', async () => {
  const done = vi.fn()
  const ended = new AbortController()
  void sleep(1000).then(done)
  void sleep(60 * DAY_MS, ended.signal).then(done)
  await vi.advanceTimersByTimeAsync(1000)
  expect(done).toHaveBeenCalledOnce()
  ended.abort()
  await vi.advanceTimersByTimeAsync(0)
  expect(done).toHaveBeenCalledTimes(2)
  await sleep(60 * DAY_MS, ended.signal)
})

test('a negative delay does not reach Node.js, which would print a warning', () => {
  const native = vi.fn()
  vi.stubGlobal('setTimeout', native)
  setTimeout(() => undefined, -10)
  vi.unstubAllGlobals()
  expect(native).toHaveBeenCalledWith(expect.any(Function), 0)
})
