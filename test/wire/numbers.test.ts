// Goal: numbers written outside messages round-trip. Method: boundary and random values of each
// type.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { preEncodedBytes } from '../../src/wire/codec.js'
import { Reader } from '../../src/wire/reader.js'
import { Writer } from '../../src/wire/writer.js'

const around = (bits: number): number[] => [2 ** bits - 1, 2 ** bits].filter(Number.isSafeInteger)
const EDGES = [0, 1, ...[7, 14, 21, 28, 31, 32, 35, 53].flatMap(around)]
const counters = fc.oneof(fc.constantFrom(...EDGES), fc.maxSafeNat())

test('counters, signed counters and ids round-trip', () => {
  fc.assert(
    fc.property(fc.array(counters, { minLength: 1, maxLength: 20 }), (values) => {
      const writer = new Writer(1)
      for (const value of values) {
        writer.counter(value)
        writer.counter(-value)
        writer.id(BigInt(value))
        writer.uint32(value)
        writer.int32(-(value % 2 ** 31))
        writer.bool(value % 2 === 1)
      }
      const reader = new Reader(writer.take())
      for (const value of values) {
        expect(reader.counter()).toBe(value)
        expect(reader.signedCounter()).toBe(0 - value)
        expect(reader.id()).toBe(BigInt(value))
        expect(reader.uint32()).toBe(value % 2 ** 32)
        expect(reader.int32()).toBe(0 - (value % 2 ** 31))
        expect(reader.bool()).toBe(value % 2 === 1)
      }
      expect(reader.position).toBe(reader.bytesIn.length)
    }),
  )
})

test('positive numbers decode the same as signed and as unsigned', () => {
  for (const value of EDGES) {
    const writer = new Writer()
    writer.counter(value)
    const bytes = writer.take()
    expect(new Reader(bytes).signedCounter()).toBe(value)
    if (value < 2 ** 32) expect(new Reader(bytes).tag()).toBe(value)
  }
})

test('preEncodedBytes sums the lengths of encoded messages', () => {
  expect(preEncodedBytes([new Uint8Array(3), new Uint8Array(4)])).toBe(7)
  expect(preEncodedBytes([])).toBe(0)
})
