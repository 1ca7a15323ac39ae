// Goal: a throttle passes calls at its rate, fairly and in order, and holds a bounded number of
// them. Method: calls without a network, on fake timers.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import {
  ClientThrottles,
  THROTTLES_MAX,
  WAITING_BYTES_MAX,
  WAITING_CALLS_MAX,
} from '../../../src/net/clients/client-throttles.js'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function createThrottles(budget = new MemoryBudget()) {
  const throttles = new ClientThrottles(() => Date.now())
  throttles.start(budget)
  const outcomes: string[] = []
  const set = (target: { user?: string; host?: string }, callsPerSecond = 0, durationMs = 60_000) =>
    throttles.set({ user: '', host: '', ...target, callsPerSecond, durationMs })
  const call = (
    name: string,
    { user = 'app', port = 1, bytes = 0, isGone = (): boolean => false } = {},
  ) =>
    throttles.wait({
      ...{ connection: { host: 'h', address: `h:${port}` }, user, bytes, isGone },
      done: (failure) => outcomes.push(failure === undefined ? name : `${name} ${failure}`),
    })
  return { throttles, budget, outcomes, set, call }
}

test('calls pass at the rate, in the order of each connection, and other users do not wait', () => {
  const { outcomes, set, call } = createThrottles()
  set({ user: 'app' }, 2)
  for (const name of ['a1', 'a2', 'a3', 'a4']) call(name)
  call('b1', { port: 2 })
  call('other', { user: 'other' })
  expect(outcomes).toEqual(['other'])
  vi.advanceTimersByTime(1600)
  expect(outcomes).toEqual(['other', 'a1', 'b1', 'a2'])
})

test('a client that has been idle may use the calls of one second at once', () => {
  const { outcomes, set, call } = createThrottles()
  set({ host: 'h' }, 3)
  vi.advanceTimersByTime(5000)
  for (let at = 0; at < 10; at++) call('a')
  expect(outcomes).toHaveLength(3)
})

test('the lower of two throttles applies, and each ends when it is lifted or expires', () => {
  const { throttles, budget, outcomes, set, call } = createThrottles()
  set({ host: 'h' }, 1, 1500)
  set({ user: 'app' }, 0)
  for (const name of ['a', 'b', 'c']) call(name)
  vi.advanceTimersByTime(1100)
  expect(outcomes).toEqual([])
  set({ user: 'app' }, 0, 0)
  expect(outcomes).toEqual(['a'])
  expect(throttles.list()).toMatchObject([{ host: 'h', leftMs: 400, waitingCalls: 2 }])
  vi.advanceTimersByTime(450)
  expect(outcomes).toEqual(['a', 'b', 'c'])
  expect([throttles.count, vi.getTimerCount(), budget.bytesOf('waiters')]).toEqual([0, 0, 0])
})

test('a call whose client has left frees its memory, although nothing passes', () => {
  const { budget, outcomes, set, call } = createThrottles()
  set({ user: 'app' })
  let isGone = false
  call('a', { isGone: () => isGone })
  expect(budget.bytesOf('waiters')).toBeGreaterThan(0)
  isGone = true
  vi.advanceTimersByTime(100)
  expect([outcomes, budget.bytesOf('waiters')]).toEqual([['a CANCELED'], 0])
})

test.each([
  ['calls', { count: WAITING_CALLS_MAX }],
  ['bytes', { count: 2, bytes: WAITING_BYTES_MAX / 2 }],
  ['calls of all throttles', { count: WAITING_CALLS_MAX, users: ['b', 'c', 'd', 'e'] }],
  ['bytes of the memory budget', { count: 1, bytes: 1e6, budgetBytes: 2e6 }],
])('past the limit on waiting %s, a call is rejected', (_name, limits) => {
  const { count, bytes, users, budgetBytes } = {
    ...{ bytes: 0, users: ['app'], budgetBytes: Infinity },
    ...limits,
  }
  const { outcomes, set, call } = createThrottles(new MemoryBudget(budgetBytes))
  for (const user of ['app', ...users]) set({ user })
  for (const user of users) for (let at = 0; at < count; at++) call('a', { user, bytes })
  call('last', { bytes })
  expect(outcomes).toEqual(['last TOO_MANY_REQUESTS'])
})

test('at the limit on throttles, one can still be changed or lifted', () => {
  const { set } = createThrottles()
  for (let at = 0; at < THROTTLES_MAX; at++) set({ user: `u${at}` })
  const results = [set({ user: 'new' }), set({ user: 'u0' }, 5), set({ user: 'u1' }, 0, 0)]
  expect([...results, set({ user: 'new' })]).toEqual([false, true, true, true])
})

test('a shutdown fails the calls that wait, and those that would', () => {
  const { throttles, outcomes, set, call } = createThrottles()
  set({ user: 'app' })
  call('a')
  throttles.stop()
  call('b')
  call('other', { user: 'other' })
  expect([outcomes, vi.getTimerCount()]).toEqual([['a STOPPED', 'b STOPPED', 'other'], 0])
})
