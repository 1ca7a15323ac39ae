// Goal: charts show what members measured, and a gap where there is no sample.
import { expect, test } from 'vitest'
import {
  axisMax,
  columnsOf,
  rowsOf,
  summaryText,
} from '../../../../console/data/cluster/chart-data.js'
import { ChartSamples, HOUR_MS, SERIES } from '../../../../console/data/cluster/history.js'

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

test('samples get their timestamps and are scaled to their unit', () => {
  const history = new ChartSamples()
  history.update(answer([30, -1, 50], 4000), NOW_MS)
  expect(history.points(series('requests'))).toEqual([
    { timeMs: NOW_MS - 24_000, value: 3 },
    { timeMs: NOW_MS - 14_000, value: undefined },
    { timeMs: NOW_MS - 4000, value: 5 },
  ])
  expect(history.points(series('leases'))[0]?.value).toBeUndefined()
})

test('samples from before a restart are kept until they are an hour old', () => {
  const history = new ChartSamples()
  history.update(answer([1, 2, 3]), NOW_MS)
  history.update({ outcome: 'UNREACHABLE' }, NOW_MS + 60_000)
  expect(history.state).toBe('down')
  expect(history.points(watchers)).toHaveLength(3)
  const laterMs = NOW_MS + 120_000
  history.update(answer([4]), laterMs)
  const points = history.points(watchers)
  expect(points.map(({ value }) => value)).toEqual([1, 2, 3, 4])
  const { values } = columnsOf([points], { nowMs: laterMs, stepMs: SAMPLE_MS })
  expect(values).toEqual([[1, 2, 3, ...Array(11).fill(null), 4]])
  // The same samples, fetched again a little later, are not added twice.
  history.update(answer([4, 5], 200), laterMs + SAMPLE_MS)
  expect(history.points(watchers).map(({ value }) => value)).toEqual([1, 2, 3, 4, 5])
  history.update(answer([6]), laterMs + HOUR_MS)
  expect(history.points(watchers).map(({ value }) => value)).toEqual([4, 5, 6])
})

test('members share a time axis that starts at the oldest sample of the last hour', () => {
  const at = (ms: number, value: number | undefined) => ({ timeMs: NOW_MS - ms, value })
  const members = [
    [at(2 * HOUR_MS, 9), at(21_000, 1), at(11_000, undefined), at(1000, 3)],
    [at(19_000, 5), at(9000, 6)],
    [],
  ]
  expect(columnsOf(members, { nowMs: NOW_MS, stepMs: SAMPLE_MS })).toEqual({
    times: [20, 10, 0].map((seconds) => NOW_MS / 1000 - seconds),
    values: [
      [1, null, 3],
      [null, 5, 6],
      [null, null, null],
    ],
  })
  expect(columnsOf([[]], { nowMs: NOW_MS, stepMs: SAMPLE_MS })).toEqual({ times: [], values: [[]] })
})

test('an axis ends at a round number that no value exceeds', () => {
  expect([0, 0.003, 1, 7, 11, 499].map((value) => axisMax([value], 10))).toEqual([
    ...[1, 0.005, 1, 10, 20, 500],
  ])
  expect(axisMax([undefined, 3 * 1024 ** 2], 1024)).toBe(5 * 1024 ** 2)
  expect(axisMax([1000 * 1024], 1024)).toBe(1000 * 1024)
})

test('a chart has a text summary', () => {
  const history = new ChartSamples()
  expect(summaryText(watchers, history.points(watchers))).toContain('no data')
  history.update(answer([7, 7]), NOW_MS)
  expect(summaryText(watchers, history.points(watchers))).toBe('7 at 12:00, unchanged since 11:59')
  const hour = Array.from({ length: 360 }, (_, at) => (at === 180 ? 900 : at + 1))
  history.update(answer(hour), NOW_MS)
  expect(summaryText(watchers, history.points(watchers))).toBe(
    '360 at 12:00, maximum 900 at 11:30, minimum 1 at 11:00',
  )
  const rows = rowsOf([history.points(watchers), []], NOW_MS)
  expect(rows).toHaveLength(12)
  expect(rows.find(({ values }) => values[0] === 900)?.fromMs).toBe(NOW_MS - HOUR_MS / 2)
  expect(rows[0]?.values).toEqual([360, undefined])
})
