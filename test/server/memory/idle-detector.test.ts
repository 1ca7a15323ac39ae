// Goal: a member releases memory once after startup and after each load, but not between two
// requests. Method: feed the detector CPU times sampled one second apart.
import { expect, test } from 'vitest'
import { IdleDetector } from '../../../src/server/memory/idle-detector.js'

const SECOND = 1000
const idle = (seconds: number): number[] => Array.from({ length: seconds }, () => 30)

/** The samples at which an idle period or a pause begins, given the CPU time in ms before each. */
function begunIn(begun: 'pause' | 'idle', usedMs: readonly number[]): number[] {
  const rest = new IdleDetector()
  return usedMs.flatMap((used, at) =>
    rest.sample({ usedMs: used, entryCount: 0, entryBytes: 0, sinceMs: SECOND }) === begun
      ? [at]
      : [],
  )
}
const idleIn = (usedMs: readonly number[]): number[] => begunIn('idle', usedMs)

test('the first idle period is reported after startup', () => {
  expect(idleIn(idle(30))).toEqual([7])
})

test('each load is followed by one idle report', () => {
  expect(idleIn([900, ...idle(20), 800, 700, ...idle(20)])).toEqual([8, 30])
})

test('a short client pause is not an idle period', () => {
  expect(idleIn([900, ...idle(7), 900, ...idle(7), 900])).toEqual([])
})

test('a pause is reported before each idle period, and once if the client resumes', () => {
  expect(begunIn('pause', [...idle(20), 900, 30, 900, ...idle(3), 900, ...idle(20)])).toEqual([
    1, 24, 28,
  ])
})

test('a late sample accounts for the elapsed time', () => {
  const rest = new IdleDetector()
  const looks = idle(8).map(() =>
    rest.sample({ usedMs: 200, entryCount: 500, entryBytes: 0, sinceMs: 10 * SECOND }),
  )
  expect(looks.indexOf('idle')).toBe(7)
})

test('many entries count as load, even with little CPU time', () => {
  const rest = new IdleDetector()
  const entryCounts = [...Array(10).fill(0), ...Array(20).fill(2000), ...Array(20).fill(50)]
  const looks = entryCounts.map((entryCount) =>
    rest.sample({ usedMs: 30, entryCount, entryBytes: 0, sinceMs: SECOND }),
  )
  expect(looks.flatMap((begun, at) => (begun === 'idle' ? [at] : []))).toEqual([7, 37])
})

test('isWorking follows the last sample, and is false initially', () => {
  const rest = new IdleDetector()
  const seen = [rest.isWorking]
  for (const usedMs of [900, 30]) {
    rest.sample({ usedMs, entryCount: 0, entryBytes: 0, sinceMs: SECOND })
    seen.push(rest.isWorking)
  }
  expect(seen).toEqual([false, true, false])
})

test('a few large entries count as load', () => {
  const detector = new IdleDetector()
  const areWorking = [2 ** 20, 2 ** 20 + 1].map((entryBytes) => {
    detector.sample({ usedMs: 30, entryCount: 3, entryBytes, sinceMs: SECOND })
    return detector.isWorking
  })
  expect(areWorking).toEqual([false, true])
})
