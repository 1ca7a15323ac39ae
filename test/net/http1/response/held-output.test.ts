// Goal: unread output closes its connection while the budget is exhausted, unless the server itself
// has paused the connection. Method: a stream that completes no write, and a fake clock.
import { Writable } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'
import { holdOutput } from '../../../../src/net/http1/response/held-output.js'

test('a paused connection does not count as stalled', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const budget = new MemoryBudget(100_000)
  const out = new Writable({ write: () => undefined })
  out.cork()
  out.write(Buffer.alloc(90_000))
  holdOutput(budget, out)
  vi.advanceTimersByTime(10_000)
  expect(out.destroyed).toBe(false)
  out.uncork()
  vi.advanceTimersByTime(10_000)
  expect(out.destroyed).toBe(true)
})
