// Goal: a member that is short of memory rejects requests. Method: the guard with limits far above
// and below the memory use of this process.
import { expect, test } from 'vitest'
import { MemoryGuard } from '../../../src/server/memory/memory-guard.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

const MIB = 1024 ** 2

test('the guard logs memory pressure once', () => {
  const lines: string[] = []
  const tell = (text: string): void => void lines.push(text)
  const log = { isDebugEnabled: false, debug: tell, info: tell, warn: tell, error: tell }
  const short = new MemoryGuard(MIB, log)
  short.sample()
  short.sample()
  expect([short.isShortOfMemory, lines.length]).toEqual([true, 1])
  const ample = new MemoryGuard(1024 ** 5, log)
  ample.sample()
  expect([ample.isShortOfMemory, lines.length]).toEqual([false, 1])
})

test('a lowered limit starts the rejections, and a raised or removed one ends them', () => {
  const guard = new MemoryGuard(undefined, new MemoryLog())
  const rejectsWith = (limitBytes: number | undefined): boolean => {
    guard.setLimit(limitBytes)
    guard.sample()
    return guard.shouldReject(1)
  }
  expect([MIB, 1024 ** 5, MIB, undefined].map(rejectsWith)).toEqual([true, false, true, false])
})

test('the guard samples immediately after a large request', () => {
  const log = { isDebugEnabled: false, debug() {}, info() {}, warn() {}, error() {} }
  const guard = new MemoryGuard(16 * MIB, log)
  expect([guard.shouldReject(1000), guard.shouldReject(MIB)]).toEqual([false, true])
})
