// Goal: a slab copy is unaffected by later copies and by changes to its source. Method: copies of
// all sizes across several slabs.
import { expect, test } from 'vitest'
import { SLAB_BYTES, SlabAllocator } from '../../../src/base/bytes/slab.js'

test('copies keep their bytes, small ones share memory and large ones have their own', () => {
  const slabs = new SlabAllocator()
  const source = new Uint8Array(20_000)
  const copies = Array.from({ length: 300 }, (_, at) => {
    const length = at % 50 === 0 ? 16_385 + at : at * 7
    source.fill(at % 251)
    source[5 + length] = 252
    return slabs.copy(source.subarray(5, 5 + length))
  })
  for (const [at, copy] of copies.entries()) {
    const isLarge = at % 50 === 0
    expect(copy.length).toBe(isLarge ? 16_385 + at : at * 7)
    expect(copy.every((byte) => byte === at % 251)).toBe(true)
    expect(copy.buffer.byteLength).toBe(isLarge ? copy.length : SLAB_BYTES)
  }
  // Each slab is filled before the next is allocated.
  expect(new Set(copies.map(({ buffer }) => buffer)).size).toBeLessThanOrEqual(6 + 4)
})

test('allocators share no slab', () => {
  const [one, other] = [new SlabAllocator(), new SlabAllocator()]
  expect(one.allocate(0).buffer).toBe(one.allocate(10).buffer)
  expect(one.allocate(10).buffer).not.toBe(other.allocate(10).buffer)
})
