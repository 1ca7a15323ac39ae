// Goal: the thread waits for a disk only while most writes are quick, and tries a slow one again now and then. Method:
// writes with given times.
import { expect, test } from 'vitest'
import { DiskLatency } from '../../../src/member/compose/disk-latency.js'

function after(...timesMs: readonly number[]): DiskLatency {
  const pace = new DiskLatency(1)
  for (const tookMs of timesMs) pace.onWritten(tookMs, 100)
  return pace
}

const times = (count: number, ms: number): number[] => Array(count).fill(ms)

test.each([
  ['a hundred writes at the limit', times(100, 1), true],
  ['six slow writes', times(6, 9), true],
  ['seven slow writes', times(7, 9), false],
  ['seven slow writes and a quick one', [...times(7, 9), 0], true],
])('after %s', (_, timesMs, isFast) => {
  expect(after(...timesMs).isFast()).toBe(isFast)
})

test.each([
  [1, 0, true],
  [2, 2, true],
  [2, 1.9, false],
  [2.1, 100, false],
])('writes of %d ms after pauses of %d ms are quick: %s', (tookMs, pauseMs, isFast) => {
  const pace = new DiskLatency(1, 2)
  for (let count = 0; count < 10; count++) pace.onWritten(tookMs, pauseMs)
  expect(pace.isFast()).toBe(isFast)
})

test('each thousandth write tries a slow disk, and one quick write brings it back', () => {
  const pace = after(...times(100, 9))
  for (const tookMs of [9, 0]) {
    expect(times(2000, 0).findIndex(() => pace.isFast())).toBe(999)
    expect(pace.isFast()).toBe(true)
    pace.onWritten(tookMs, 0)
  }
  expect(pace.isFast()).toBe(true)
})
