import { expect, test } from 'vitest'
import { headroomBytesOf, lowBytesOf } from '../../src/base/no-space.js'

const MIB = 1024 ** 2

test.each([
  [40, 4, 1],
  [10_000, 64, 16],
])('a disk of %d MiB is low on space below %d MiB, and reserves %d MiB', (total, low, headroom) => {
  const size = { totalBytes: total * MIB }
  expect([lowBytesOf(size), headroomBytesOf(size)]).toEqual([low * MIB, headroom * MIB])
})
