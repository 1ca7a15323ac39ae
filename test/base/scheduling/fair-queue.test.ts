// Goal: a client waits for one item of each other client. Method: the order in which queued items leave.
import { expect, test } from 'vitest'
import { FairQueue, NO_CLIENT } from '../../../src/base/scheduling/fair-queue.js'

test("clients are served round-robin, each in its own order, after the member's own items", () => {
  const queue = new FairQueue<string>()
  for (const item of ['a1', 'a2', 'a3', 'b1', 'c1', 'b2']) queue.add(item.charAt(0), item)
  for (const item of ['own1', 'own2']) queue.add(NO_CLIENT, item)
  const order = Array.from({ length: queue.count }, () => queue.shift())
  expect(order.join(' ')).toBe('own1 own2 a1 b1 c1 a2 b2 a3')
  expect([queue.count, queue.shift()]).toEqual([0, undefined])
})
