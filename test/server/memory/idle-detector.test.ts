// Goal: a member gives memory back once after its start and after each load, and not between two requests. Method: processor
// times as the daemon's clock would give them, a second apart.
import { expect, test } from 'vitest'
import { IdleDetector } from '../../../src/server/memory/idle-detector.js'

const SECOND = 1000
const idle = (seconds: number): number[] => Array.from({ length: seconds }, () => 30)

/** At which looks a rest or pause begins, when so many ms of processor time were used before each. */
function begunIn(begun: 'pause' | 'rest', usedMs: readonly number[]): number[] {
  const rest = new IdleDetector()
  return usedMs.flatMap((used, at) =>
    rest.sample({ usedMs: used, entryCount: 0, entryBytes: 0, sinceMs: SECOND }) === begun
      ? [at]
      : [],
  )
}
const restsIn = (usedMs: readonly number[]): number[] => begunIn('rest', usedMs)

test('the first rest is behind the start', () => {
  expect(restsIn(idle(30))).toEqual([7])
})

test('each load is followed by one rest', () => {
  expect(restsIn([900, ...idle(20), 800, 700, ...idle(20)])).toEqual([8, 30])
})

test('a pause of a client is no rest', () => {
  expect(restsIn([900, ...idle(7), 900, ...idle(7), 900])).toEqual([])
})

test('a pause comes before each rest, and once where a client goes on', () => {
  expect(begunIn('pause', [...idle(20), 900, 30, 900, ...idle(3), 900, ...idle(20)])).toEqual([
    1, 24, 28,
  ])
})

test('a look that comes late counts the time that has passed', () => {
  const rest = new IdleDetector()
  const looks = idle(8).map(() =>
    rest.sample({ usedMs: 200, entryCount: 500, entryBytes: 0, sinceMs: 10 * SECOND }),
  )
  expect(looks.indexOf('rest')).toBe(7)
})

test('many entries are a load, however little processor time they take', () => {
  const rest = new IdleDetector()
  const entryCounts = [...Array(10).fill(0), ...Array(20).fill(2000), ...Array(20).fill(50)]
  const looks = entryCounts.map((entryCount) =>
    rest.sample({ usedMs: 30, entryCount, entryBytes: 0, sinceMs: SECOND }),
  )
  expect(looks.flatMap((begun, at) => (begun === 'rest' ? [at] : []))).toEqual([7, 37])
})

test('a member works as long as the last look says so, and not at its start', () => {
  const rest = new IdleDetector()
  const seen = [rest.isWorking]
  for (const usedMs of [900, 30]) {
    rest.sample({ usedMs, entryCount: 0, entryBytes: 0, sinceMs: SECOND })
    seen.push(rest.isWorking)
  }
  expect(seen).toEqual([false, true, false])
})

test('a few large entries are a load', () => {
  const detector = new IdleDetector()
  const areWorking = [2 ** 20, 2 ** 20 + 1].map((entryBytes) => {
    detector.sample({ usedMs: 30, entryCount: 3, entryBytes, sinceMs: SECOND })
    return detector.isWorking
  })
  expect(areWorking).toEqual([false, true])
})
