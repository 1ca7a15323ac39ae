// Goal: a member keeps one hour of metric samples, and marks missing ones as unknown.
import { expect, test } from 'vitest'
import {
  ChartSamples,
  SAMPLE_INTERVAL_MS,
  type Sample,
} from '../../../../src/api/v3/overview/chart-samples.js'

const sample = (watchers: number, more: Partial<Sample> = {}): Sample => ({
  requests: 0,
  writeMicros: undefined,
  rangeMicros: undefined,
  fsyncMicros: undefined,
  roundTripMicros: undefined,
  storeKibibytes: 1,
  watchers,
  leases: 0,
  memoryKibibytes: 1,
  ...more,
})

test('starts empty, and keeps the last hour in order', () => {
  const history = new ChartSamples()
  expect(history.samples(7)).toMatchObject({ watchers: [], intervalMs: SAMPLE_INTERVAL_MS })
  for (let at = 0; at < 1000; at++) history.add(sample(at), at * SAMPLE_INTERVAL_MS)
  const { watchers, ageMs } = history.samples(999 * SAMPLE_INTERVAL_MS + 1500)
  expect(ageMs).toBe(1500)
  expect(watchers).toEqual(Array.from({ length: 360 }, (_, at) => 640 + at))
})

test('unmeasured values and samples missed during a suspend are unknown, not zero', () => {
  const history = new ChartSamples()
  // No gap precedes the first sample, whatever the clock says.
  history.add(sample(1), 70 * SAMPLE_INTERVAL_MS)
  // A slightly late timer does not count as a gap.
  history.add(sample(2), 71.4 * SAMPLE_INTERVAL_MS)
  history.add(sample(3), 74.4 * SAMPLE_INTERVAL_MS)
  expect(history.samples(75 * SAMPLE_INTERVAL_MS)).toMatchObject({
    watchers: [1, 2, -1, -1, 3],
    writeMicros: [-1, -1, -1, -1, -1],
  })
  history.add(sample(4), 10_000 * SAMPLE_INTERVAL_MS)
  const { watchers } = history.samples(10_000 * SAMPLE_INTERVAL_MS)
  expect(watchers).toHaveLength(360)
  expect(watchers.filter((value) => value !== -1)).toEqual([4])
})

test('values above the 32-bit range are clamped', () => {
  const history = new ChartSamples()
  history.add(sample(1, { storeKibibytes: 2 ** 40 }), 1)
  expect(history.samples(1).storeKibibytes).toEqual([2 ** 31 - 1])
})
