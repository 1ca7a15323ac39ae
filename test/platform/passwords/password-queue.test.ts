// Goal: logins wait within the memory budget, fairly between clients, and cost no hash once their
// caller has left. Method: the queue alone, with a clock that the test sets.
import { setImmediate as settle } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import {
  PASSWORD_WAITER_BYTES,
  PasswordQueue,
} from '../../../src/platform/passwords/password-queue.js'

function setUp(budgetBytes?: number) {
  const budget = new MemoryBudget(budgetBytes)
  const clock = { nowMs: 0 }
  const queue = new PasswordQueue(budget, () => clock.nowMs)
  const outcomes: string[] = []
  const add = (password: string, remoteAddress: string) => {
    const caller = { remoteAddress, isCancelled: false }
    const job = { kind: 'check', hash: '', password } as const
    queue.add({ job, digest: password }, caller, ({ kind }) => outcomes.push(`${password} ${kind}`))
    return caller
  }
  /** The passwords that are checked, in order. */
  const runAll = (): string[] => {
    const checked: string[] = []
    for (let next = queue.take(); next !== undefined; next = queue.take()) {
      checked.push(next.job.password)
      queue.finish(next, { kind: 'result', value: true })
    }
    return checked
  }
  return { add, budget, clock, outcomes, runAll }
}

test('thousands of different logins all wait', async () => {
  const { add, budget, outcomes, runAll } = setUp(64 * 2 ** 20)
  for (let user = 0; user < 4000; user++) add(`p${user}`, 'proxy:1')
  await settle()
  expect(outcomes).toEqual([])
  expect(runAll()).toHaveLength(4000)
  expect(budget.bytesOf('waiters')).toBe(0)
})

test('hosts are served round-robin, and so are the connections of a host', () => {
  const { add, runAll } = setUp()
  for (const password of ['a1', 'a2', 'a3']) add(password, '10.0.0.1:1')
  add('b1', '10.0.0.1:2')
  add('c1', '10.0.0.2:1')
  add('c2', '10.0.0.2:1')
  expect(runAll()).toEqual(['a1', 'c1', 'b1', 'c2', 'a2', 'a3'])
})

test('a connection that exhausts the budget locks no other connection out', async () => {
  const { add, outcomes, runAll } = setUp(4 * PASSWORD_WAITER_BYTES)
  for (const password of ['a', 'b', 'c']) add(password, 'flood:1')
  add('d', 'other:1')
  add('x'.repeat(PASSWORD_WAITER_BYTES), 'other:2')
  await settle()
  expect(outcomes).toEqual(['c busy', expect.stringMatching(/^x+ busy$/)])
  expect(runAll()).toEqual(['a', 'd', 'b'])
})

test('a check is skipped only if all of its callers have left', async () => {
  const { add, budget, outcomes, runAll } = setUp()
  for (const caller of [add('shared', 'a:1'), add('alone', 'b:1')]) caller.isCancelled = true
  add('shared', 'c:1')
  add('shared', 'd:1')
  expect(runAll()).toEqual(['shared'])
  await settle()
  expect(outcomes).toEqual([
    'shared result',
    'shared result',
    'shared cancelled',
    'alone cancelled',
  ])
  expect(budget.bytesOf('waiters')).toBe(0)
})

test('callers that have left release their memory before their checks are due', () => {
  const { add, clock, runAll } = setUp(4 * PASSWORD_WAITER_BYTES)
  add('a', 'a:1')
  add('b', 'a:1').isCancelled = true
  clock.nowMs += 1000
  add('c', 'a:1')
  expect(runAll()).toEqual(['a', 'c'])
})
