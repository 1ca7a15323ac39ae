import type { CompositionSettings } from '../../../src/member/compose/member-composition.js'
import type { Prng } from './world/prng.js'

/** The size thresholds of log replication, of snapshots and of catching up after one. */
export type ReplicationOptions = Pick<CompositionSettings, 'appends' | 'logBytesMax' | 'retention'>

/** Most runs have no memory limit for the Raft log, because the catch-up checker needs that. */
export function drawReplication(prng: Prng): ReplicationOptions {
  const messageBytesMax = prng.pick([1, 500, 1024 * 1024])
  const appends = {
    messageBytesMax,
    inflightMessagesMax: prng.pick([4, 32, 512]),
    inflightBytesMax: Math.max(messageBytesMax, prng.pick([4096, 32 * 1024 * 1024])),
  }
  const retainedBytesMax = prng.pick([2000, 50_000])
  const retention = { entriesMax: prng.pick([10, 200]) }
  const logBytesMax = prng.pick([4000, 50_000])
  return prng.pick([
    { appends },
    { appends },
    { appends },
    { appends, retention, logBytesMax: retainedBytesMax },
    { appends, logBytesMax },
  ])
}
