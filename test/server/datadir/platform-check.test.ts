// Goal: who starts a member where its data would not be safe reads why, and what to do.
import { expect, test } from 'vitest'
import { platformProblem } from '../../../src/server/datadir/platform-check.js'

test('a member runs on Linux and macOS; on Windows it says where it would', () => {
  expect(platformProblem('linux')).toBeUndefined()
  expect(platformProblem('darwin')).toBeUndefined()
  expect(platformProblem('win32')).toMatch(/cannot run on Windows.*WSL 2/)
})
