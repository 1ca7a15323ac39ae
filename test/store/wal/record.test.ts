// Goal: the frame header matches etcd's, and an impossible one is detected. Method: headers written
// out in hex.
import { expect, test } from 'vitest'
import { readFrameHeader, writeFrameHeader } from '../../../src/store/wal/record.js'

const OTHER = 'ffffff'
const read = (hex: string) => readFrameHeader(Buffer.from(`${OTHER}${hex}${OTHER}`, 'hex'), 3)

test.each([
  [8, 0, '0800000000000000'],
  [1, 7, '0100000000000087'],
  [0x1234_5677, 1, '7756341200000081'],
])('a record of %i bytes has %i bytes of padding and the header %s', (recordBytes, padding, hex) => {
  const bytes = Buffer.alloc(14, 0xff)
  expect(writeFrameHeader(bytes, 3, recordBytes)).toBe(padding)
  expect(bytes.toString('hex')).toBe(`${OTHER}${hex}${OTHER}`)
  expect(read(hex)).toEqual({ recordBytes, paddingBytes: padding, isPlausible: true })
})

test('only eight zero bytes end a segment', () => {
  expect(read('0000000000000000')).toBeUndefined()
  expect(read('0000000001020300')).toMatchObject({ recordBytes: 0x03_0201 * 2 ** 32 })
})

test('a record of etcd 2.x has no padding, whatever its length', () => {
  expect(read('0500000000000000')).toEqual({ recordBytes: 5, paddingBytes: 0, isPlausible: true })
})

test.each([
  ['padding without a record', '0000000000000081', 1],
  ['padding that does not fill the frame', '0500000000000082', 2],
  ['zero-length padding', '0800000000000080', 0],
  ['padding without its marker bit', '0500000000000003', 0],
  ['other flags', '05000000000000c3', 3],
])('a header with %s is implausible', (_, hex, paddingBytes) => {
  expect(read(hex)).toMatchObject({ isPlausible: false, paddingBytes })
})
