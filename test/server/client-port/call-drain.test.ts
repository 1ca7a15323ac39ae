// Goal: a shutdown waits for the waiters' keys to be deleted for as long as the member applies
// entries. Method: a fake clock, and waiters that end at a chosen time.
import { expect, onTestFinished, test, vi } from 'vitest'
import { endQueuedCalls } from '../../../src/server/client-port/call-drain.js'

test.each([
  ['waits for a member that applies a backlog', 3000, 3000, 3000],
  ['gives up on a member that has stalled', 500, 9000, 1500],
  ['ends with the grace period', 9000, 9000, 5000],
])('the shutdown %s', async (_title, appliesUntilMs, emptyAtMs, expectedMs) => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const calls = {
    stop: vi.fn(),
    get isEmpty(): boolean {
      return Date.now() >= emptyAtMs
    },
  }
  const ended = endQueuedCalls(calls, () => Math.min(Date.now(), appliesUntilMs), 1000).then(() =>
    Date.now(),
  )
  await vi.advanceTimersByTimeAsync(10_000)
  expect([calls.stop.mock.calls.length, await ended]).toEqual([1, expectedMs])
})
