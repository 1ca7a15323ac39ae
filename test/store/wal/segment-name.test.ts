// Goal: segment names match etcd's, and determine which segments are read. Method: examples.
import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/ids.js'
import {
  parseSegmentName,
  segmentName,
  segmentsAmong,
  segmentsFrom,
} from '../../../src/store/wal/segment-name.js'

const named = (sequence: number, index: number) => segmentName(sequence, logIndex(index))

test('a name has sequence and index as sixteen hex digits', () => {
  const name = '000000000000001a-00000000000000ff.wal'
  expect(named(26, 255)).toEqual({ name, sequence: 26, index: 255 })
  expect(parseSegmentName(name)).toEqual(named(26, 255))
})

test.each([
  '0020000000000000-0000000000000001.wal',
  '0000000000000001-0020000000000000.wal',
  '0000000000000001-0000000000000001.wal.broken',
])('%s is not a segment name', (name) => {
  expect(parseSegmentName(name)).toBeUndefined()
})

test('segments are ordered by sequence, then by index', () => {
  const ordered = [named(1, 50), named(2, 7), named(2, 9), named(3, 1)]
  expect(segmentsAmong(ordered.map(({ name }) => name).reverse())).toEqual(ordered)
})

test('reading starts at the last segment that may hold the entry, and allows no gap after it', () => {
  const all = [named(2, 10), named(4, 20), named(5, 30)]
  const from = (index: number) => segmentsFrom(all, logIndex(index))?.map((one) => one.sequence)
  expect([9, 10, 19].map(from)).toEqual([undefined, undefined, undefined])
  expect([20, 29, 30].map(from)).toEqual([[4, 5], [4, 5], [5]])
})
