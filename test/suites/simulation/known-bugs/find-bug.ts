import { LeaderSuspicion } from '../../../../src/member/admission/leader-suspicion.js'
import { drawFirst } from '../options.js'
import { type RunResult, runSimulation } from '../simulation.js'
import { Prng } from '../world/prng.js'
import type { KnownBug } from './known-bug.js'

/**
 * Lets members send proposals to leaders that may be gone. Most consensus bugs show only when such
 * a leader has entries that the others lack. Returns a function that undoes it.
 */
function believeLeaders(): () => void {
  const before = Object.getOwnPropertyDescriptor(LeaderSuspicion.prototype, 'isSuspected')
  if (before === undefined) throw new Error('LeaderSuspicion has no isSuspected to replace')
  Object.defineProperty(LeaderSuspicion.prototype, 'isSuspected', { ...before, get: () => false })
  return () => Object.defineProperty(LeaderSuspicion.prototype, 'isSuspected', before)
}

/** Runs one seed with the bug injected. */
export async function runWithBug(bug: KnownBug, seed: number): Promise<RunResult> {
  const drawn = drawFirst(seed)
  const prng = new Prng(seed).fork('known-bug')
  const adapter = bug.create?.(prng)
  const uninstall = bug.install?.(prng)
  const doubtAgain = believeLeaders()
  try {
    return await runSimulation({
      seed,
      options: bug.shape?.(drawn) ?? drawn,
      adapters: adapter === undefined ? [] : [adapter],
    })
  } finally {
    doubtAgain()
    uninstall?.()
  }
}

/** Runs seeds until one exposes the bug; undefined if the budget runs out. */
export async function findBug(
  bug: KnownBug,
  budget: { readonly firstSeed: number; readonly seedsMax: number },
): Promise<RunResult | undefined> {
  for (let at = 0; at < budget.seedsMax; at++) {
    const result = await runWithBug(bug, budget.firstSeed + at)
    if (result.violation !== undefined) return result
  }
  return undefined
}
