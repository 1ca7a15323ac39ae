// Goal: memory serves another part only after it was returned, and only once. Method: where parts lie.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { forgetSpareParts, lendPart, returnParts } from '../../src/base/lent-parts.js'

const BYTES = 40_000

const overlap = (one: Uint8Array, other: Uint8Array): boolean =>
  one.buffer === other.buffer &&
  one.byteOffset < other.byteOffset + other.length &&
  other.byteOffset < one.byteOffset + one.length

const many = (bytes = BYTES) => Array.from({ length: 200 }, () => lendPart(bytes))
const reused = (parts: readonly Uint8Array[], earlier: readonly Uint8Array[]) =>
  parts.filter((part) => earlier.some((other) => other !== part && overlap(part, other)))

beforeEach(forgetSpareParts)
afterEach(forgetSpareParts)

test('a part that is returned twice serves one other', () => {
  const part = lendPart(BYTES)
  expect(overlap(lendPart(BYTES), part)).toBe(false)
  returnParts([part, part])
  const next = lendPart(BYTES + 1)
  expect([overlap(next, part), next.length]).toEqual([true, BYTES + 1])
  returnParts([part])
  expect(overlap(lendPart(BYTES), part)).toBe(false)
})

test('the largest parts do not overlap, also where smaller ones were', () => {
  returnParts(many())
  const parts = many(69 * 1024)
  expect(reused(parts, parts)).toHaveLength(0)
})

test('what was not lent is not taken', () => {
  const others = [new Uint8Array(BYTES), lendPart(BYTES).subarray(1), lendPart(9), lendPart(99_999)]
  returnParts(others)
  expect(reused(many(), others)).toHaveLength(0)
})

test('few buffers are kept, and none after a rest', () => {
  const first = many()
  returnParts(first)
  const second = many()
  expect(reused(second, first)).toHaveLength(128)
  returnParts(second)
  forgetSpareParts()
  expect(reused(many(), first)).toHaveLength(0)
})

test('those that are kept lie in memory that goes back to the system, after each rest', () => {
  const returnable = () => many().filter(({ buffer }) => buffer.byteLength >= 128 * 1024)
  expect(returnable()).toHaveLength(128)
  expect(returnable()).toHaveLength(0)
  forgetSpareParts()
  expect(returnable()).toHaveLength(128)
})
