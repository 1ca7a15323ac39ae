// Goal: range reads add little to unread output that has exhausted the budget, but never stop.
// Method: slots on a played timer.
import { expect, test } from 'vitest'
import { ChunkSlots } from '../../../../src/api/v3/kv/chunk-slots.js'
import { MemoryBudget } from '../../../../src/base/scheduling/memory-budget.js'

test('chunks are read one at a time while output is exhausted, and then all at once', () => {
  const memory = new MemoryBudget(1000)
  const timers: (() => void)[] = []
  const later = (_ms: number, task: () => void) => {
    timers.push(task)
    return () => undefined
  }
  const slots = new ChunkSlots(4, memory, { later })
  const started: number[] = []
  const check = (count: number): void => {
    for (let at = 0; at < count; at++) timers.shift()?.()
  }
  memory.reserve('output', 1000)
  // Slow clients do not delay the others while the member has memory to spare.
  slots.acquire('client', () => started.push(0))
  expect(started.splice(0)).toEqual([0])
  slots.release()
  memory.setShortOfMemory(true)
  for (const id of [1, 2, 3, 4, 5]) slots.acquire('client', () => started.push(id))
  check(9)
  expect(started).toEqual([])
  check(1)
  expect(started).toEqual([1])
  memory.release('output', 1000)
  check(1)
  expect([started, timers]).toEqual([[1, 2, 3, 4], []])
})
