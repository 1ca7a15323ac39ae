// Goal: slots are shared fairly, and none is lost. Method: record the order in which waiters start.
import { expect, test } from 'vitest'
import { Semaphore } from '../../../src/base/scheduling/semaphore.js'

test('clients get slots round-robin, and a cancelled client gets none', () => {
  const slots = new Semaphore(1)
  const started: string[] = []
  for (const name of ['a1', 'a2', 'a3', 'b1', 'c1', 'b2'])
    slots.acquire(name.charAt(0), () => started.push(name))
  expect(started).toEqual(['a1'])
  slots.cancel('b')
  for (let count = 0; count < 4; count++) slots.release()
  expect(started).toEqual(['a1', 'a2', 'c1', 'a3'])
  expect([slots.tryAcquire(), slots.tryAcquire()]).toEqual([true, false])
})
