// Goal: connections beyond the memory budget are served briefly, and then kept or closed. Method: streams and a fake clock.
import { PassThrough } from 'node:stream'
import { afterEach, expect, test, vi } from 'vitest'
import { MemoryBudget } from '../../../src/base/scheduling/memory-budget.js'
import {
  ConnectionMemory,
  EXCESS_CONNECTIONS_MAX,
} from '../../../src/server/listeners/connection-memory.js'

afterEach(() => void vi.useRealTimers())

test('the oldest excess connection is closed first, and one that later fits the budget is kept', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const budget = new MemoryBudget(30_000)
  const memory = new ConnectionMemory(budget, { hasTls: false })
  const sockets = Array.from({ length: EXCESS_CONNECTIONS_MAX + 2 }, () => new PassThrough())
  for (const socket of sockets) memory.admit(socket)
  const open = (): number[] => sockets.flatMap(({ destroyed }, at) => (destroyed ? [] : [at]))
  expect(open().slice(0, 3)).toEqual([0, 2, 3])
  sockets[0]?.emit('close')
  vi.runAllTimers()
  expect(open()).toEqual([0, 2])
  expect(budget.rejectionsOf('connections')).toBe(EXCESS_CONNECTIONS_MAX)
  sockets[2]?.emit('close')
  expect(budget.bytesOf('connections')).toBe(0)
})
