// Sizes read as in etcd's log; the pairs are from lines of etcd 3.5.33.
import { expect, test } from 'vitest'
import { humanSize } from '../../../src/base/format/human-size.js'

test.each([
  [0, '0 B'],
  [9, '9 B'],
  [10, '10 B'],
  [999, '999 B'],
  [1000, '1.0 kB'],
  [1500, '1.5 kB'],
  [9940, '9.9 kB'],
  [9950, '10 kB'],
  [20_480, '20 kB'],
  [20_500, '20 kB'],
  [21_500, '22 kB'],
  [21_600, '22 kB'],
  [2_147_483_648, '2.1 GB'],
  [10 ** 22, '10000 EB'],
])('%d bytes are %s', (bytes, text) => {
  expect(humanSize(bytes)).toBe(text)
})
