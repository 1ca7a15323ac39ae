// Goal: `npm run all` catches a change that breaks etcd's guarantees in most simulated runs.
// Method: the first new seeds. simulation.test.ts runs the following ones.
import { test } from 'vitest'
import { testSeed } from '../../support/test-seed.mjs'
import { expectSound, QUICK_SEEDS } from './expect-sound.js'

const offsets = Array.from({ length: QUICK_SEEDS }, (_, offset) => offset)
test.each(offsets)('a run with the test seed plus %i has no violation', async (offset) => {
  await expectSound(testSeed() + offset)
})
