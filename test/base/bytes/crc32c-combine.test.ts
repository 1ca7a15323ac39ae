// Goal: combining two checksums equals the checksum of the concatenation. Method: lengths that use each byte of the length.
import { expect, test } from 'vitest'
import { crc32c } from '../../../src/base/bytes/crc32c.js'
import { crc32cCombine } from '../../../src/base/bytes/crc32c-combine.js'

test.each([
  0,
  1,
  255,
  256,
  257,
  65_536,
  70_001,
  2 ** 24 + 259,
])('the combined checksum is correct for a suffix of %i bytes', (length) => {
  const second = new Uint8Array(length).fill(0xa7, length >>> 1)
  for (const first of [0, 1, 0xdead_beef]) {
    expect(crc32cCombine(first, crc32c(second), length)).toBe(crc32c(second, 0, length, first))
  }
})
