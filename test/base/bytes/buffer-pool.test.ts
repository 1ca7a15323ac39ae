// Goal: a pooled buffer is reused only after its release, and by one owner at a time. Method:
// check buffers for overlap.
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  acquirePart,
  bytesOf,
  clearBufferPool,
  overwriteReleasedBuffers,
  POOLED_BYTES_MAX,
  POOLED_BYTES_MIN,
  POOLED_VALUE_BYTES_MAX,
  PooledBuffer,
  releaseParts,
  unpooled,
} from '../../../src/base/bytes/buffer-pool.js'
import { InvariantViolation } from '../../../src/base/invariant.js'

const BYTES = 40_000

const overlap = (one: Uint8Array, other: Uint8Array): boolean =>
  one.buffer === other.buffer &&
  one.byteOffset < other.byteOffset + other.length &&
  other.byteOffset < one.byteOffset + one.length

const many = (bytes = BYTES) => Array.from({ length: 80 }, () => acquirePart(bytes))
const reused = (views: readonly Uint8Array[], earlier: readonly Uint8Array[]) =>
  views.filter((view) => earlier.some((other) => other !== view && overlap(view, other)))

/** Acquires and releases many parts, and returns their memory. */
function cycle(bytes = BYTES): Uint8Array[] {
  const parts = many(bytes)
  const views = parts.map(bytesOf)
  releaseParts(parts)
  return views
}

beforeEach(clearBufferPool)
afterEach(clearBufferPool)

test('a buffer that is released twice is reused only once', () => {
  const part = new PooledBuffer(BYTES)
  const { bytes } = part
  expect(overlap(new PooledBuffer(BYTES).bytes, bytes)).toBe(false)
  releaseParts([part, part])
  const next = new PooledBuffer(BYTES + 1)
  expect([overlap(next.bytes, bytes), next.length]).toEqual([true, BYTES + 1])
  part.release()
  expect(overlap(new PooledBuffer(BYTES).bytes, bytes)).toBe(false)
})

test('a released buffer cannot be read, and tests overwrite a view that was kept', () => {
  overwriteReleasedBuffers()
  const part = new PooledBuffer(BYTES)
  const view = part.bytes.fill(1)
  const copy = unpooled(part)
  expect(() => part.bytes).toThrow(InvariantViolation)
  expect([view.includes(1), copy.every((byte) => byte === 1)]).toEqual([false, true])
})

test('the largest buffers of a pair do not overlap, even when they reuse smaller ones', () => {
  cycle()
  const views = cycle(POOLED_BYTES_MAX / 4)
  expect(reused(views, views)).toHaveLength(0)
})

test('only parts of medium size are pooled', () => {
  const largest = POOLED_VALUE_BYTES_MAX
  const sizes = [POOLED_BYTES_MIN - 1, POOLED_BYTES_MIN, largest, largest + 1]
  const parts = sizes.map((size) => acquirePart(size))
  expect(parts.map((part) => bytesOf(part).length)).toEqual(sizes)
  expect(parts.map((part) => part instanceof PooledBuffer)).toEqual([false, true, true, false])
})

test.each([
  [BYTES, 64],
  [POOLED_BYTES_MAX / 2, 16],
  [POOLED_BYTES_MAX, 32],
  [POOLED_BYTES_MAX + 1, 8],
  [POOLED_VALUE_BYTES_MAX, 4],
])('the pool keeps buffers of %i bytes: at most %i, and none after a clear', (bytes, count) => {
  const first = cycle(bytes)
  expect(reused(cycle(bytes), first)).toHaveLength(count)
  clearBufferPool()
  expect(reused(cycle(bytes), first)).toHaveLength(0)
})

test('pooled buffers use allocations large enough to be returned to the OS, also after a clear', () => {
  const returnable = () => many().filter((part) => bytesOf(part).buffer.byteLength >= 128 * 1024)
  expect(returnable()).toHaveLength(64)
  expect(returnable()).toHaveLength(0)
  clearBufferPool()
  expect(returnable()).toHaveLength(64)
})
