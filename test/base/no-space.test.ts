import { expect, test } from 'vitest'
import { headroomBytesOf, isNoSpace, lowBytesOf, noSpaceError } from '../../src/base/no-space.js'

const MIB = 1024 ** 2
const coded = (code: string, cause?: Error) => Object.assign(new Error(code, { cause }), { code })

test.each([
  [40, 4, 1],
  [10_000, 64, 16],
])('a disk of %d MiB is low on space below %d MiB, and reserves %d MiB', (total, low, headroom) => {
  const size = { totalBytes: total * MIB }
  expect([lowBytesOf(size), headroomBytesOf(size)]).toEqual([low * MIB, headroom * MIB])
})

test.each([
  [new Error('wrapped', { cause: noSpaceError('full') }), true],
  [coded('EDQUOT'), true],
  [coded('NO_SPACE'), true],
  [new Error('IO error: /data/000003.log: No space left on device'), true],
  // Free space does not help a file that has reached its size limit.
  [coded('NO_SPACE', coded('EFBIG')), false],
  [coded('IO'), false],
  [undefined, false],
])('%s is a full disk: %s', (error, isFull) => {
  expect(isNoSpace(error)).toBe(isFull)
})
