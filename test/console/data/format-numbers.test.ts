// Goal: sizes, durations, latencies and counts are formatted briefly. Method: fixed cases.
import { expect, test } from 'vitest'
import { durationText, latencyText, sizeText } from '../../../console/data/format-numbers.js'
import { countOf } from '../../../src/base/format/count-text.js'

test('numbers are formatted briefly', () => {
  expect([0, 1023, 1536, 2 ** 31].map(sizeText)).toEqual(['0 B', '1023 B', '1.5 KiB', '2.0 GiB'])
  expect([0, 59, 60, 3725, 90000].map(durationText)).toEqual([
    ...['0 s', '59 s', '1 min', '1 h 2 min', '1 d 1 h'],
  ])
  expect([0.0004, 0.02, 2].map(latencyText)).toEqual(['0.4 ms', '20 ms', '2.0 s'])
  expect([countOf(1, 'key'), countOf(1234, 'key')]).toEqual(['1 key', '1,234 keys'])
})
