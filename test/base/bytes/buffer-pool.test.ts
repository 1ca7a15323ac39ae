// Goal: memory serves another part only after it was returned, and only once. Method: where parts lie.
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  acquireBuffer,
  clearBufferPool,
  releaseBuffers,
} from '../../../src/base/bytes/buffer-pool.js'

const BYTES = 40_000

const overlap = (one: Uint8Array, other: Uint8Array): boolean =>
  one.buffer === other.buffer &&
  one.byteOffset < other.byteOffset + other.length &&
  other.byteOffset < one.byteOffset + one.length

const many = (bytes = BYTES) => Array.from({ length: 200 }, () => acquireBuffer(bytes))
const reused = (parts: readonly Uint8Array[], earlier: readonly Uint8Array[]) =>
  parts.filter((part) => earlier.some((other) => other !== part && overlap(part, other)))

beforeEach(clearBufferPool)
afterEach(clearBufferPool)

test('a part that is returned twice serves one other', () => {
  const part = acquireBuffer(BYTES)
  expect(overlap(acquireBuffer(BYTES), part)).toBe(false)
  releaseBuffers([part, part])
  const next = acquireBuffer(BYTES + 1)
  expect([overlap(next, part), next.length]).toEqual([true, BYTES + 1])
  releaseBuffers([part])
  expect(overlap(acquireBuffer(BYTES), part)).toBe(false)
})

test('the largest parts do not overlap, also where smaller ones were', () => {
  releaseBuffers(many())
  const parts = many(69 * 1024)
  expect(reused(parts, parts)).toHaveLength(0)
})

test('what was not lent is not taken', () => {
  const others = [
    new Uint8Array(BYTES),
    acquireBuffer(BYTES).subarray(1),
    acquireBuffer(9),
    acquireBuffer(99_999),
  ]
  releaseBuffers(others)
  expect(reused(many(), others)).toHaveLength(0)
})

test('few buffers are kept, and none after a rest', () => {
  const first = many()
  releaseBuffers(first)
  const second = many()
  expect(reused(second, first)).toHaveLength(128)
  releaseBuffers(second)
  clearBufferPool()
  expect(reused(many(), first)).toHaveLength(0)
})

test('those that are kept lie in memory that goes back to the system, after each rest', () => {
  const returnable = () => many().filter(({ buffer }) => buffer.byteLength >= 128 * 1024)
  expect(returnable()).toHaveLength(128)
  expect(returnable()).toHaveLength(0)
  clearBufferPool()
  expect(returnable()).toHaveLength(128)
})
