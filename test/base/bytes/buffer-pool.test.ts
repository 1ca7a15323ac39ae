// Goal: a pooled buffer is reused only after its release, and by one caller at a time. Method:
// check buffers for overlap.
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

test('a buffer that is released twice is reused only once', () => {
  const part = acquireBuffer(BYTES)
  expect(overlap(acquireBuffer(BYTES), part)).toBe(false)
  releaseBuffers([part, part])
  const next = acquireBuffer(BYTES + 1)
  expect([overlap(next, part), next.length]).toEqual([true, BYTES + 1])
  releaseBuffers([part])
  expect(overlap(acquireBuffer(BYTES), part)).toBe(false)
})

test('the largest buffers do not overlap, even when they reuse smaller ones', () => {
  releaseBuffers(many())
  const parts = many(69 * 1024)
  expect(reused(parts, parts)).toHaveLength(0)
})

test('foreign buffers are not added to the pool', () => {
  const others = [
    new Uint8Array(BYTES),
    acquireBuffer(BYTES).subarray(1),
    acquireBuffer(9),
    acquireBuffer(99_999),
  ]
  releaseBuffers(others)
  expect(reused(many(), others)).toHaveLength(0)
})

test('the pool keeps at most 128 buffers, and none after it is cleared', () => {
  const first = many()
  releaseBuffers(first)
  const second = many()
  expect(reused(second, first)).toHaveLength(128)
  releaseBuffers(second)
  clearBufferPool()
  expect(reused(many(), first)).toHaveLength(0)
})

test('pooled buffers use allocations large enough to be returned to the OS, also after a clear', () => {
  const returnable = () => many().filter(({ buffer }) => buffer.byteLength >= 128 * 1024)
  expect(returnable()).toHaveLength(128)
  expect(returnable()).toHaveLength(0)
  clearBufferPool()
  expect(returnable()).toHaveLength(128)
})
