// Goal: durations are formatted as in etcd's server log. Method: compare with Go's time.Duration
// output.
import { expect, test } from 'vitest'
import { goDuration } from '../../../src/base/format/go-duration.js'

test.each([
  [0, '0s'],
  [0.000_000_4, '0s'],
  [0.000_999, '999ns'],
  [0.001, '1µs'],
  [0.416_079, '416.079µs'],
  [1, '1ms'],
  [-15.701_311, '-15.701311ms'],
  [999.999_999, '999.999999ms'],
  [1000, '1s'],
  [-1500, '-1.5s'],
  [59_999, '59.999s'],
  [60_000, '1m0s'],
  [-90_500, '-1m30.5s'],
  [3_599_000, '59m59s'],
  [3_600_000, '1h0m0s'],
  [90_061_001, '25h1m1.001s'],
])('%d ms is formatted as %s', (milliseconds, text) => {
  expect(goDuration(milliseconds)).toBe(text)
})
