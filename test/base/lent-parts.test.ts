// Goal: a buffer serves another part only after it was returned, and only once. Method: the identity of buffers.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { forgetSpareParts, lendPart, returnParts } from '../../src/base/lent-parts.js'

const BYTES = 40_000

beforeEach(forgetSpareParts)
afterEach(forgetSpareParts)

test('a part that is returned twice serves one other', () => {
  const part = lendPart(BYTES)
  expect(lendPart(BYTES).buffer === part.buffer).toBe(false)
  returnParts([part, part])
  const next = lendPart(BYTES + 1)
  expect([next.buffer === part.buffer, next.length]).toEqual([true, BYTES + 1])
  returnParts([part])
  expect(lendPart(BYTES).buffer === part.buffer).toBe(false)
})

test('what was not lent is not taken', () => {
  const others = [new Uint8Array(BYTES), lendPart(BYTES).subarray(1), lendPart(9), lendPart(99_999)]
  returnParts(others)
  const { buffer } = lendPart(BYTES)
  expect(others.some((other) => other.buffer === buffer)).toBe(false)
})

test('few buffers are kept, and none after a rest', () => {
  const many = () => Array.from({ length: 200 }, () => lendPart(BYTES))
  const first = many()
  const buffers = new Set(first.map(({ buffer }) => buffer))
  returnParts(first)
  const second = many()
  expect(second.filter(({ buffer }) => buffers.has(buffer))).toHaveLength(128)
  returnParts(second)
  forgetSpareParts()
  expect(many().some(({ buffer }) => buffers.has(buffer))).toBe(false)
})
