// Goal: what is kept in memory follows the limit, and a member near it takes nothing more. Method: budgets of some limits;
// the guard with limits far above and below what this process uses.
import { totalmem } from 'node:os'
import { expect, test } from 'vitest'
import {
  cacheSizes,
  MemoryGuard,
  memoryLimit,
  raftLogBytesMax,
} from '../../../src/server/memory/memory-limit.js'

const MIB = 1024 ** 2

test('a limit that is named counts before that of the container', () => {
  expect(memoryLimit(5 * MIB)).toBe(5 * MIB)
  expect(memoryLimit(0) ?? Number.POSITIVE_INFINITY).toBeGreaterThan(5 * MIB)
})

test('with a gigabyte or more nothing is smaller than usual', () => {
  expect(cacheSizes(undefined)).toBeUndefined()
  expect(cacheSizes(1024 * MIB)).toBeUndefined()
})

test('the Raft log is bounded in proportion to any limit, and without one', () => {
  const sizes = [1008, 1024, 8192].map((mebibytes) => raftLogBytesMax(mebibytes * MIB) / MIB)
  expect(sizes).toEqual([63, 64, 512])
  expect(raftLogBytesMax(undefined)).toBe(raftLogBytesMax(totalmem()))
})

test.each([64, 128, 512])('all that is kept fits into %d MiB', (mebibytes) => {
  const budget = cacheSizes(mebibytes * MIB)
  if (budget === undefined) throw new Error('no budget')
  const { backend, engine } = budget
  const parts = [...Object.values(backend), engine.cacheBytes, 2 * engine.writeBufferBytes]
  const sum = parts.reduce((total, part) => total + part, raftLogBytesMax(mebibytes * MIB))
  expect(sum).toBeLessThan((mebibytes * MIB) / 4)
  for (const part of parts) expect(part).toBeGreaterThanOrEqual(MIB)
})

test('the guard says so once when memory runs short', () => {
  const lines: string[] = []
  const tell = (text: string): void => void lines.push(text)
  const log = { isDebugEnabled: false, debug: tell, info: tell, warn: tell, error: tell }
  const short = new MemoryGuard(MIB, log)
  short.sample()
  short.sample()
  expect([short.isUnderPressure, lines.length]).toEqual([true, 1])
  const ample = new MemoryGuard(1024 ** 5, log)
  ample.sample()
  expect([ample.isUnderPressure, lines.length]).toEqual([false, 1])
})

test('the guard looks as soon as much was taken, without waiting for its time', () => {
  const log = { isDebugEnabled: false, debug() {}, info() {}, warn() {}, error() {} }
  const guard = new MemoryGuard(16 * MIB, log)
  expect([guard.shouldReject(1000), guard.shouldReject(MIB)]).toEqual([false, true])
})
