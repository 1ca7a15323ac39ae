import { expect } from 'vitest'
import { swarm } from './options.js'
import { reportFailure } from './report/failure-report.js'
import { runSimulation } from './simulation.js'

/** The number of new seeds that `npm run sim:quick` runs, starting at the test seed. */
export const QUICK_SEEDS = 3

/** Runs one seed. A violation fails the test with the command that reproduces it. */
export async function expectSound(seed: number, options = swarm(seed)): Promise<void> {
  const result = await runSimulation({ seed, options })
  expect(result.violation === undefined ? '' : reportFailure(result, options, '')).toBe('')
}
