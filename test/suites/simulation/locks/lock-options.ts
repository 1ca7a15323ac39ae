import { drawFirst, type FaultKind, type SimulationOptions } from '../options.js'
import { Prng } from '../world/prng.js'

const LOCK_FAULTS: readonly FaultKind[] = [
  'crash',
  'power-loss',
  'pause',
  'partition',
  'one-way-partition',
  'isolate-leader',
  'move-leader',
  'clog',
  'slow-disk',
  'stalled-disk',
]

/** The options of a lock run. */
export function drawLockRun(seed: number): SimulationOptions {
  const drawn = drawFirst(seed)
  const prng = new Prng(seed).fork('locks')
  const faults = { ...drawn.faults }
  for (const kind of Object.keys(faults) as FaultKind[])
    faults[kind] = LOCK_FAULTS.includes(kind) && prng.perMille(500) ? prng.between(1, 10) : 0
  const clientCount = prng.between(2, 6)
  return {
    ...drawn,
    memberCount: prng.pick([1, 3, 3, 3, 3, 5]),
    clientCount,
    safetySeconds: 10,
    thinkMeanMs: prng.pick([5, 20, 100]),
    network: {
      ...drawn.network,
      delayMeanUs: prng.pick([200, 1000, 5000]),
      lossPerMille: prng.pick([0, 0, 10]),
    },
    faults,
    faultMeanMs: prng.pick([500, 2000, 5000]),
    locks: {
      nameCount: prng.between(1, 3),
      leaseCount: prng.pick([2, clientCount, clientCount]),
      ttlSeconds: prng.pick([2, 5, 10]),
      timeoutMeanMs: prng.pick([20, 100, 500]),
      latePerMille: prng.pick([0, 50, 300]),
      stopMeanMs: prng.pick([0, 3000]),
    },
  }
}
