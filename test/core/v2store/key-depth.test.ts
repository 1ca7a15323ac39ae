import { expect, test } from 'vitest'
import { keyDepthProblem } from '../../../src/core/v2store/key-depth.js'

test('a key may have 256 levels', () => {
  expect(keyDepthProblem('/a'.repeat(256))).toBeUndefined()
  expect(keyDepthProblem('/a'.repeat(257))).toBe('the key has more than 256 levels')
})

test("the paths of a key's directories may add up to 262,144 characters", () => {
  // The paths of the two directories differ by two characters.
  const keyBelow = (pathLength: number) => `${'/'.padEnd(pathLength, 'a')}/b/key`
  expect(keyDepthProblem(keyBelow(131_071))).toBeUndefined()
  expect(keyDepthProblem(keyBelow(131_072))).toBe(
    "the paths of the key's directories add up to more than 262144 characters",
  )
})
