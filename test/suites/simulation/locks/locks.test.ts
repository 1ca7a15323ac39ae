// Goal: a lock has one holder, whatever its clients abandon and retry. Method: short lock runs, one
// of them with a bug that the checker must find.
import { expect, onTestFinished, test } from 'vitest'
import { DelegatedCalls } from '../../../../src/api/v3/concurrency/delegated-calls.js'
import { testSeed } from '../../../support/test-seed.mjs'
import { expectSound } from '../expect-sound.js'
import { replaced } from '../known-bugs/tools.js'
import { runSimulation } from '../simulation.js'
import { drawLockRun } from './lock-options.js'

const short = (seed: number) => ({ ...drawLockRun(seed), safetySeconds: 3 })

test.each([0, 1])('a lock run with the test seed plus %i has no violation', async (offset) => {
  const seed = testSeed() + offset
  await expectSound(seed, short(seed))
})

test('a lock run finds a failed call that deletes its key unconditionally', async () => {
  onTestFinished(
    replaced(DelegatedCalls.prototype, 'detachedTxn', (detachedTxn) => {
      return function (this: DelegatedCalls, request) {
        return detachedTxn.call(this, { ...request, compare: [] })
      }
    }),
  )
  const { violation } = await runSimulation({ seed: 3, options: short(3) })
  expect(violation?.checker).toBe('mutual-exclusion')
})
