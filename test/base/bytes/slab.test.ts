// Goal: a slab copy is unaffected by later copies and by changes to its source. Method: copies of
// all sizes across several slabs.
import { expect, test } from 'vitest'
import { copyToSlab } from '../../../src/base/bytes/slab.js'

const SLAB_BYTES = 256 * 1024

test('copies keep their bytes, small ones share memory and large ones have their own', () => {
  const source = new Uint8Array(20_000)
  const copies = Array.from({ length: 300 }, (_, at) => {
    const length = at % 50 === 0 ? 16_385 + at : at * 7
    source.fill(at % 251)
    source[5 + length] = 252
    return copyToSlab(source, 5, 5 + length)
  })
  for (const [at, copy] of copies.entries()) {
    const isLarge = at % 50 === 0
    expect(copy.length).toBe(isLarge ? 16_385 + at : at * 7)
    expect(copy.every((byte) => byte === at % 251)).toBe(true)
    expect(copy.buffer.byteLength).toBe(isLarge ? copy.length : SLAB_BYTES)
  }
  // Each slab is filled before the next is allocated.
  expect(new Set(copies.map(({ buffer }) => buffer)).size).toBeLessThanOrEqual(6 + 4)
  expect(copyToSlab(Uint8Array.of(1, 2, 3))).toEqual(Uint8Array.of(1, 2, 3))
  expect(copyToSlab(Uint8Array.of(1, 2, 3), 1)).toEqual(Uint8Array.of(2, 3))
  expect(copyToSlab(Uint8Array.of(1, 2, 3), 0, 2)).toEqual(Uint8Array.of(1, 2))
})
