// Goal: row keys have etcd's byte layout. Method: one example in hex whose bytes all differ.
import { expect, test } from 'vitest'
import { encodeRowKey, readMain, readSub, writeRevision } from '../../../src/core/mvcc/row-key.js'

const [MAIN, SUB] = [0x01_0203_8405_0607, 0x11_1213_1415_1617]
const HEX = '00010203840506075f0011121314151617'
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('main and sub revision are big-endian around an underscore, and a tombstone ends in t', () => {
  expect(hex(encodeRowKey(MAIN, SUB, false))).toBe(HEX)
  expect(hex(encodeRowKey(MAIN, SUB, true))).toBe(`${HEX}74`)
})

test('a revision is written and read at an offset, without touching other bytes', () => {
  const bytes = new Uint8Array(21).fill(0xff)
  writeRevision(bytes, 3, MAIN, SUB)
  expect(hex(bytes)).toBe(`ffffff${HEX}ff`)
  expect([readMain(bytes, 3), readSub(bytes, 3)]).toEqual([MAIN, SUB])
})
