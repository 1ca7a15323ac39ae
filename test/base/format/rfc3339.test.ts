// Goal: times are formatted as in Go. Method: compare with JavaScript's Date.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { formatRfc3339Nano, parseRfc3339 } from '../../../src/base/format/rfc3339.js'

const nanos = fc.bigInt({ min: -62_135_596_800_000_000_000n, max: 9_000_000_000_000_000_000n })

describe('times', () => {
  test("agree with JavaScript's Date, and round-trip", () => {
    fc.assert(
      fc.property(nanos, (ns) => {
        const text = formatRfc3339Nano(ns)
        expect(parseRfc3339(text)).toBe(ns)
        const ms = ((ns % 1_000_000n) + 1_000_000n) % 1_000_000n
        const whole = new Date(Number((ns - ms) / 1_000_000n)).toISOString()
        expect(`${text.slice(0, 19)}`).toBe(whole.slice(0, 19))
      }),
    )
  })

  test('have no trailing zeros in the fraction', () => {
    expect(formatRfc3339Nano(0n)).toBe('1970-01-01T00:00:00Z')
    expect(formatRfc3339Nano(1_500_000_000n)).toBe('1970-01-01T00:00:01.5Z')
    expect(formatRfc3339Nano(-62_135_596_800_000_000_000n)).toBe('0001-01-01T00:00:00Z')
  })

  test('are read with any offset', () => {
    expect(parseRfc3339('1970-01-01T01:00:00+01:00')).toBe(0n)
    expect(parseRfc3339('1969-12-31T23:30:00-00:30')).toBe(0n)
  })

  test('may have a leap second', () => {
    expect(parseRfc3339('1969-12-31T23:59:60Z')).toBe(0n)
  })

  test.each([
    '',
    '1970-01-01',
    '1970-13-01T00:00:00Z',
    '1970-01-00T00:00:00Z',
    '1970-00-01T00:00:00Z',
    '1970-01-32T00:00:00Z',
    '1970-01-01T24:00:00Z',
    '1970-01-01T23:60:00Z',
    '1970-01-01T23:59:61Z',
  ])('reject %j', (text) => {
    expect(parseRfc3339(text)).toBeUndefined()
  })
})
