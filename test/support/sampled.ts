import { reportOmitted } from './omitted.js'
import { testSeed } from './test-seed.mjs'

/**
 * All cases, or `count` consecutive ones if `SAMPLE_CASES=true`, as in CI. The test seed chooses
 * them, so different commits run different cases. The others are reported as skipped tests.
 */
export function sampled<const Case>(cases: readonly Case[], count = 1): readonly Case[] {
  if (process.env.SAMPLE_CASES !== 'true') return cases
  const isChosen = (at: number): boolean => (at + testSeed()) % cases.length < count
  reportOmitted(cases.filter((_, at) => !isChosen(at)))
  return cases.filter((_, at) => isChosen(at))
}

/** Like `sampled()`, with a third of the cases: for long tables whose rows each start a process. */
export function sampledThird<const Case>(cases: readonly Case[]): readonly Case[] {
  return sampled(cases, Math.ceil(cases.length / 3))
}
