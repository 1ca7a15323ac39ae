// Goal: a member that is short of memory rejects requests. Method: the monitor with limits far above
// and below the memory use of this process.
import { expect, test } from 'vitest'
import { ProcessMemoryMonitor } from '../../../src/server/memory/process-memory-monitor.js'

const MIB = 1024 ** 2

test('the monitor reports a shortage once', () => {
  const reports: unknown[] = []
  const report = (shortage: unknown): void => void reports.push(shortage)
  const short = new ProcessMemoryMonitor(MIB, report)
  short.sample()
  short.sample()
  expect([short.isShortOfMemory, reports.length]).toEqual([true, 1])
  const ample = new ProcessMemoryMonitor(1024 ** 5, report)
  ample.sample()
  expect([ample.isShortOfMemory, reports.length]).toEqual([false, 1])
})

test('a lowered limit starts the rejections, and a raised or removed one ends them', () => {
  const monitor = new ProcessMemoryMonitor(undefined)
  const rejectsWith = (limitBytes: number | undefined): boolean => {
    monitor.setLimit(limitBytes)
    monitor.sample()
    return monitor.shouldReject(1)
  }
  expect([MIB, 1024 ** 5, MIB, undefined].map(rejectsWith)).toEqual([true, false, true, false])
})

test('the monitor keeps the memory free that deleting all keys would take', () => {
  const monitor = new ProcessMemoryMonitor(1024 ** 4)
  const rejectsWith = (keyCount: number): boolean => {
    monitor.reserveForDeletion(() => keyCount)
    monitor.sample()
    return monitor.shouldReject(1)
  }
  expect([0, 1024 ** 4 / 32, 0].map(rejectsWith)).toEqual([false, true, false])
})

test('the monitor samples immediately after a large request', () => {
  const monitor = new ProcessMemoryMonitor(16 * MIB)
  expect([monitor.shouldReject(1000), monitor.shouldReject(MIB)]).toEqual([false, true])
})
