// Goal: an open key ends up current after a burst of changes and after failures, with few reads. Method: a scripted watch and
// fake timers.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { followKey } from '../../../console/member/key-follower.js'
import type { MemberClient } from '../../../console/member/member-client.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function follow(
  watch: () => AsyncGenerator<object>,
  refresh: () => Promise<void>,
): AbortController {
  const end = new AbortController()
  const calls = { watch } as unknown as MemberClient
  void followKey({ calls, signal: end.signal, key: 'a', refresh, intervalMs: 250, retryMs: 2000 })
  return end
}

async function* burst(): AsyncGenerator<object> {
  for (let at = 0; at < 1000; at++) yield {}
  await new Promise(() => undefined)
}

test('a burst of changes takes one read at its start and one after it', async () => {
  const refresh = vi.fn(async () => undefined)
  follow(burst, refresh)
  await vi.advanceTimersByTimeAsync(10_000)
  expect(refresh).toHaveBeenCalledTimes(2)
})

test('a failed read is retried without a further change', async () => {
  const refresh = vi.fn(async () => undefined)
  for (let at = 0; at < 3; at++) refresh.mockRejectedValueOnce(new Error('no leader'))
  follow(burst, refresh)
  await vi.advanceTimersByTimeAsync(10_000)
  expect(refresh).toHaveBeenCalledTimes(4)
})

test('the key is polled while watches fail, until it is closed', async () => {
  const refresh = vi.fn(async () => undefined)
  const end = follow(async function* () {
    yield { canceled: true }
  }, refresh)
  await vi.advanceTimersByTimeAsync(5000)
  end.abort()
  await vi.advanceTimersByTimeAsync(5000)
  expect(refresh).toHaveBeenCalledTimes(3)
})
