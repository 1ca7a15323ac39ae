// Goal: a member maps times to revisions for one day, and never overstates the age of a revision.
// Method: fake clocks, with the revision as a known function of time.
import { expect, test } from 'vitest'
import {
  RevisionHistory,
  type RevisionSample,
  sampleRevision,
} from '../../../../src/api/v3/overview/revision-history.js'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const START_WALL_MS = 1000 * DAY
/** Revisions beyond 32 bits, one for each millisecond. */
const FIRST_REVISION = 2 ** 40

const sampleAt = (monotonicMs: number, wallShiftMs = 0): RevisionSample => ({
  monotonicMs,
  wallMs: START_WALL_MS + monotonicMs + wallShiftMs,
  revision: FIRST_REVISION + monotonicMs,
})

function sampled({ fromMs, toMs }: Readonly<{ fromMs: number; toMs: number }>): RevisionHistory {
  const history = new RevisionHistory()
  for (let at = fromMs; at <= toMs; at += 10_000) history.add(sampleAt(at))
  return history
}

test('has no marks before the first sample', () => {
  expect(new RevisionHistory().marks(sampleAt(5))).toEqual([])
})

test.each([
  0, 3, 7999, 8000, 9500,
])('has a mark shortly before each minute of a day: %i', (fromMs) => {
  const nowMs = 2 * DAY + 30_000
  const marks = sampled({ fromMs, toMs: nowMs }).marks(sampleAt(nowMs))
  expect(marks.length).toBeLessThan(1540)
  const shownMs = marks.map(({ ageMs }) => nowMs - ageMs)
  const lateMs = marks.map(({ revision }, at) => (shownMs[at] ?? 0) - (revision - FIRST_REVISION))
  expect(Math.min(...lateMs)).toBeGreaterThanOrEqual(0)
  expect(Math.max(...lateMs)).toBeLessThan(1000)
  expect(shownMs).toEqual([...new Set(shownMs)].sort((left, right) => left - right))
  const earlyMs = Array.from({ length: 24 * 60 + 1 }, (_, minute) => {
    const askedMs = DAY + minute * MINUTE
    return askedMs - (shownMs.findLast((ms) => ms < askedMs - 1000) ?? 0)
  })
  expect(Math.max(...earlyMs)).toBeLessThanOrEqual(12_000)
})

test('keeps every sample of the last quarter of an hour', () => {
  const marks = sampled({ fromMs: 0, toMs: 60 * MINUTE }).marks(sampleAt(60 * MINUTE))
  expect(marks.filter(({ ageMs }) => ageMs < 15 * MINUTE)).toHaveLength(90)
})

test('a backward step of the wall clock changes no age', () => {
  const history = sampled({ fromMs: 0, toMs: 10_000 })
  history.add(sampleAt(20_000, -DAY))
  const ages = history.marks(sampleAt(25_000, -DAY)).map(({ ageMs }) => ageMs)
  expect(ages).toEqual([25_000, 15_000, 5000])
})

test('drops its marks after a suspend, or when the revision decreases', () => {
  const nowMs = 30 * MINUTE
  for (const next of [sampleAt(nowMs, MINUTE), { ...sampleAt(nowMs), revision: 1 }]) {
    const history = sampled({ fromMs: 0, toMs: nowMs - 10_000 })
    expect(history.marks(next)).toEqual([])
    history.add(next)
    expect(history.marks(next)).toEqual([{ ageMs: 0, revision: next.revision }])
  }
})

test('keeps the last mark before hours without a sample', () => {
  const history = sampled({ fromMs: 0, toMs: 10_000 })
  history.add(sampleAt(DAY))
  expect(history.marks(sampleAt(DAY))).toEqual([
    { ageMs: DAY - 10_000, revision: FIRST_REVISION + 10_000 },
    { ageMs: 0, revision: FIRST_REVISION + DAY },
  ])
})

test('a sample needs a linearizable read within the second of its mark', () => {
  const sampledMs = (readMs: number, failure?: string): number[] => {
    let nowMs = 900
    const times: number[] = []
    const linearize = (done: (failure: unknown) => void): void => {
      nowMs += readMs
      done(failure)
    }
    sampleRevision(
      linearize,
      () => sampleAt(nowMs),
      ({ monotonicMs }) => times.push(monotonicMs),
    )
    return times
  }
  expect([sampledMs(5), sampledMs(200)]).toEqual([[905], [1300]])
  expect([sampledMs(3000), sampledMs(5, 'TIMEOUT')]).toEqual([[], []])
})
