import { expect, test } from 'vitest'
import { isCallerGone } from '../../src/base/caller-gone.js'

test.each([
  [undefined, false],
  [{}, false],
  [{ isCancelled: false, isAbandoned: false }, false],
  [{ isCancelled: true }, true],
  [{ isAbandoned: true }, true],
])('isCallerGone(%j) is %s', (caller, isGone) => {
  expect(isCallerGone(caller)).toBe(isGone)
})
