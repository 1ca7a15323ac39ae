// Goal: the charts show what members measured, and a hole where no one did.
import { expect, test } from 'vitest'
import {
  axisMax,
  type Frame,
  pathsOf,
  rowsOf,
  summaryText,
} from '../../../../console/data/cluster/chart-shape.js'
import { HOUR_MS, MemberHistory, SERIES } from '../../../../console/data/cluster/history.js'

const NOW_MS = Date.parse('2026-01-01T12:00:00')
const SAMPLE_MS = 10_000
const series = (field: string) => {
  const found = SERIES.find((one) => one.field === field)
  if (found === undefined) throw new Error(`there is no ${field}`)
  return found
}
const watchers = series('watchers')
const answer = (values: readonly number[], ageMs = 0) => ({
  interval_ms: SAMPLE_MS,
  age_ms: ageMs,
  watchers: values,
  requests: values,
})
const frame: Frame = { endMs: NOW_MS, top: 10, width: 360, height: 100, gapMs: 2.5 * SAMPLE_MS }

test('samples have their time and their unit', () => {
  const history = new MemberHistory()
  history.update(answer([30, -1, 50], 4000), NOW_MS)
  expect(history.points(series('requests'))).toEqual([
    { timeMs: NOW_MS - 24_000, value: 3 },
    { timeMs: NOW_MS - 14_000, value: undefined },
    { timeMs: NOW_MS - 4000, value: 5 },
  ])
  expect(history.points(series('leases'))[0]?.value).toBeUndefined()
})

test('what was seen before a restart stays, until it is an hour old', () => {
  const history = new MemberHistory()
  history.update(answer([1, 2, 3]), NOW_MS)
  history.update({ outcome: 'UNREACHABLE' }, NOW_MS + 60_000)
  expect(history.state).toBe('down')
  expect(history.points(watchers)).toHaveLength(3)
  const laterMs = NOW_MS + 120_000
  history.update(answer([4]), laterMs)
  const points = history.points(watchers)
  expect(points.map(({ value }) => value)).toEqual([1, 2, 3, 4])
  // A line and a point: no one knows what was between.
  const { line, dots } = pathsOf(points, { ...frame, endMs: laterMs })
  expect([line, dots].map((path) => path.match(/M/g)?.length)).toEqual([1, 1])
  // The same samples again, a little later, are no new ones.
  history.update(answer([4, 5], 200), laterMs + SAMPLE_MS)
  expect(history.points(watchers).map(({ value }) => value)).toEqual([1, 2, 3, 4, 5])
  history.update(answer([6]), laterMs + HOUR_MS)
  expect(history.points(watchers).map(({ value }) => value)).toEqual([4, 5, 6])
})

test('a line has its place, and a point alone can be seen', () => {
  const at = (ms: number, value: number | undefined) => ({ timeMs: NOW_MS - ms, value })
  const half = HOUR_MS / 2
  const drawn = (...points: ReturnType<typeof at>[]) => pathsOf(points, frame)
  expect(drawn(at(half, 5), at(half - SAMPLE_MS, 10))).toEqual({
    line: 'M180.0 50.0L181.0 0.0',
    dots: '',
  })
  expect(drawn(at(half, 0), at(0, undefined))).toEqual({ line: '', dots: 'M180.0 100.0h0' })
  expect(drawn(at(2 * HOUR_MS, 5))).toEqual({ line: '', dots: '' })
})

test('a scale ends at a round number that no line exceeds', () => {
  expect([0, 0.003, 1, 7, 11, 499].map((value) => axisMax([value], 10))).toEqual([
    ...[1, 0.005, 1, 10, 20, 500],
  ])
  expect(axisMax([undefined, 3 * 1024 ** 2], 1024)).toBe(5 * 1024 ** 2)
  expect(axisMax([1000 * 1024], 1024)).toBe(1000 * 1024)
})

test('says in words what the line shows', () => {
  const history = new MemberHistory()
  expect(summaryText(watchers, history.points(watchers))).toContain('nothing was measured')
  history.update(answer([7, 7]), NOW_MS)
  expect(summaryText(watchers, history.points(watchers))).toBe('7 at 12:00, the same since 11:59')
  const hour = Array.from({ length: 360 }, (_, at) => (at === 180 ? 900 : at + 1))
  history.update(answer(hour), NOW_MS)
  expect(summaryText(watchers, history.points(watchers))).toBe(
    '360 at 12:00, at most 900 at 11:30, at least 1 at 11:00',
  )
  const rows = rowsOf([history.points(watchers), []], NOW_MS)
  expect(rows).toHaveLength(12)
  expect(rows.find(({ values }) => values[0] === 900)?.fromMs).toBe(NOW_MS - HOUR_MS / 2)
  expect(rows[0]?.values).toEqual([360, undefined])
})
