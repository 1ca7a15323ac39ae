// Goal: only states that an interrupted write can leave count as torn. Method: sectors and record
// prefixes, byte by byte.
import { describe, expect, test } from 'vitest'
import {
  hasZeroSector,
  isStartOfRecord,
  isTornRecord,
  isZeroToSectorEnd,
} from '../../../src/store/wal/torn-write.js'

/** Three sectors of ones, with zeros in `[start, end)`. */
const zeroed = (start: number, end: number) => new Uint8Array(1536).fill(1).fill(0, start, end)
const headerOf = (recordBytes: number) => ({ recordBytes, paddingBytes: 0, isPlausible: true })

test.each([
  ['a whole sector', 512, 1024, true],
  ['the part of the first sector', 500, 512, true],
  ['the part of the last sector', 1024, 1100, true],
  ['a sector but its first byte', 513, 1024, false],
  ['a sector but its last byte', 512, 1023, false],
  ["a sector's length across two sectors", 520, 1032, false],
  ['the bytes before the record', 0, 500, false],
  ['the bytes after the record', 1100, 1536, false],
])('zeros in %s (%i to %i) are a lost sector: %s', (_, start, end, isLost) => {
  expect(hasZeroSector(zeroed(start, end), 500, 1100)).toBe(isLost)
})

test('isZeroToSectorEnd checks up to the end of the sector, or up to a limit', () => {
  expect(isZeroToSectorEnd(zeroed(600, 1024), 600)).toBe(true)
  expect(isZeroToSectorEnd(zeroed(600, 1023), 600)).toBe(false)
  expect(isZeroToSectorEnd(zeroed(601, 1024), 600)).toBe(false)
  expect(isZeroToSectorEnd(zeroed(600, 700), 600, 700)).toBe(true)
  expect(isZeroToSectorEnd(zeroed(600, 700), 600, 701)).toBe(false)
})

describe('a record prefix', () => {
  /** An entry with a checksum of five bytes and 300 bytes of data. */
  const START = Buffer.from('080210ffffffff0f1aac02', 'hex')
  const RECORD_BYTES = START.length + 300
  const begins = (hex: string, recordBytes: number): boolean =>
    isStartOfRecord(Buffer.from(`${'01'.repeat(8)}${hex}`, 'hex'), 8, headerOf(recordBytes))

  test('may end anywhere, and contradicts a wrong frame length once its own length is complete', () => {
    for (let bytes = 0; bytes <= START.length; bytes++) {
      const hex = START.toString('hex', 0, bytes)
      expect(begins(hex, RECORD_BYTES), hex).toBe(true)
      expect(begins(hex, RECORD_BYTES + 8), hex).toBe(bytes < START.length)
    }
  })

  test.each([
    ['metadata', '080110051a01', 7, true],
    ['a snapshot', '080510051a01', 7, true],
    ['a checksum that ends in 0x80 0x01', '08021080011a01', 8, true],
    ['a checksum alone', '0804100577', 4, true],
    ['a five-byte checksum with a continuation bit', '080210ffffffffff1a01', 11, true],
    ['type 0', '080010051a01', 7, false],
    ['type 6', '080610051a01', 7, false],
    ['another first tag', '090210051a01', 7, false],
    ['another second tag', '080211051a01', 7, false],
    ['another data tag', '080210051b01', 7, false],
    ['another data tag, and nothing after it', '080210051b', 7, false],
  ])('with %s', (_, hex, recordBytes, isStart) => {
    expect(begins(hex, recordBytes)).toBe(isStart)
  })

  test('is not recognized after an implausible length', () => {
    const header = { ...headerOf(RECORD_BYTES), isPlausible: false }
    expect(isStartOfRecord(START, 0, header)).toBe(false)
  })

  test('is judged by its first sector when the second was not written', () => {
    for (let inFirst = 0; inFirst < START.length; inFirst++) {
      const start = 1024 - inFirst
      const bytes = new Uint8Array(2048).fill(1).fill(0, 1024, start + RECORD_BYTES)
      bytes.set(START.subarray(0, inFirst), start)
      const isTorn = () => isTornRecord(bytes, start, start + RECORD_BYTES, headerOf(RECORD_BYTES))
      expect(isTorn(), `${inFirst} bytes`).toBe(true)
      bytes[start + RECORD_BYTES - 1] = 1
      expect(isStartOfRecord(bytes, start, headerOf(RECORD_BYTES)), `${inFirst} bytes`).toBe(false)
    }
  })

  test('is not torn when all of its sectors were written', () => {
    const bytes = new Uint8Array(1024).fill(1)
    bytes.set(START, 400)
    expect(isTornRecord(bytes, 400, 400 + RECORD_BYTES, headerOf(RECORD_BYTES))).toBe(false)
  })
})
