import type { MemberId } from '../../base/ids.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import { DivergedLog, LostEntries } from '../../member/raft/lost-entries.js'
import { BoltFileError } from '../../store/bolt/bolt-page.js'
import { CorruptSegment } from '../../store/segments/corrupt-segment.js'
import { divergence, type RescueConfig, replaceOr, rescue, restartOrRescue } from './advice.js'
import { isSystemError } from './data-location.js'
import type { LateDamage } from './findings.js'
import { corruptionIn } from './inspect-backend.js'
import { RecoveryError } from './recovery-error.js'

/** The damage that an error reports; undefined for any other error. */
export function lateDamageIn(cause: unknown): LateDamage | undefined {
  if (cause instanceof LostEntries) return { part: 'wal', problem: cause.message }
  if (cause instanceof CorruptSegment)
    return { part: 'backend', problem: cause.problem, segment: cause.path }
  // Such a failure says nothing about the contents. The next start reads the file again.
  if (isSystemError(cause)) return undefined
  const problem = cause instanceof BoltFileError ? cause.message : corruptionIn(cause)
  return problem === undefined ? undefined : { part: 'backend', problem }
}

/**
 * The coded error for corruption that is found after the inspection, which does not read every
 * row. Undefined if `cause` is another kind of error.
 */
export function lateCorruption(
  cause: unknown,
  config: RescueConfig,
  identity?: Readonly<{ id: MemberId | undefined; members: readonly ClusterMember[] }>,
): RecoveryError | undefined {
  if (cause instanceof DivergedLog)
    return new RecoveryError(divergence(cause.message, config), { cause })
  const damage = lateDamageIn(cause)
  if (damage === undefined) return undefined
  const voters = identity?.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)
  const fallback = damage.part === 'wal' ? restartOrRescue(config) : rescue(config)
  const advice = replaceOr(fallback, voters ?? [], identity?.id)
  const code = damage.part === 'wal' ? 'WAL_BEHIND' : 'BACKEND_CORRUPT'
  return new RecoveryError({ code, problem: damage.problem, advice }, { cause })
}
