// Goal: on a platform where data would not be safe, the start explains why and what to do.
import { expect, test } from 'vitest'
import { platformProblem } from '../../../src/server/datadir/platform-check.js'

test('a member runs on Linux and macOS, and suggests WSL 2 on Windows', () => {
  expect(platformProblem('linux')).toBeUndefined()
  expect(platformProblem('darwin')).toBeUndefined()
  expect(platformProblem('win32')).toMatch(/cannot run on Windows.*WSL 2/)
})
