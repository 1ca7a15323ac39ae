// Goal: the young generation never counts as usable heap. Method: a table of heap limits and Node.js options.
import { expect, test } from 'vitest'
import {
  chargeToOldGeneration,
  oldGenerationBytes,
  oldGenerationBytesMax,
} from '../../src/runtime/old-generation.js'

const MIB = 1024 ** 2

test.each([
  [304, '--max-old-space-size=256', 256],
  [448, '--max-old-space-size=64 --max_old_space_size=256', 256],
  [640, '--max-semi-space-size=128', 256],
  [560, '', 504],
])('a heap of %d MiB with "%s" has %d MiB for long-lived data', (heap, options, old) => {
  expect(oldGenerationBytesMax(heap * MIB, options)).toBe(old * MIB)
})

test('a charge counts as used until it ends', () => {
  const TEBIBYTE = 1024 ** 4
  const end = chargeToOldGeneration(() => TEBIBYTE)
  const charged = oldGenerationBytes()
  end()
  expect([charged, oldGenerationBytes()].map((bytes) => bytes > TEBIBYTE)).toEqual([true, false])
})
