import { testSeed } from './test-seed.mjs'

/**
 * All cases, or `count` consecutive ones if `SAMPLE_CASES=true`, as in CI. The test seed chooses
 * them, so different commits run different cases.
 */
export function sampled<const Case>(cases: readonly Case[], count = 1): readonly Case[] {
  if (process.env.SAMPLE_CASES !== 'true') return cases
  return cases.filter((_, at) => (at + testSeed()) % cases.length < count)
}
