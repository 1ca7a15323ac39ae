import type { MemberId } from '../../base/ids.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import { BoltFileError } from '../../store/bolt/bolt-page.js'
import { type RescueConfig, replaceOr, rescue } from './advice.js'
import { corruptionIn } from './inspect-backend.js'
import { RecoveryError } from './recovery-error.js'

/**
 * The coded error for corruption that is found after the inspection, which does not read every
 * row. Undefined if `cause` is another kind of error.
 */
export function lateCorruption(
  cause: unknown,
  config: RescueConfig,
  identity?: Readonly<{ id: MemberId | undefined; members: readonly ClusterMember[] }>,
): RecoveryError | undefined {
  const problem = cause instanceof BoltFileError ? cause.message : corruptionIn(cause)
  if (problem === undefined) return undefined
  const voters = identity?.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)
  const advice = replaceOr(rescue(config), voters ?? [], identity?.id)
  return new RecoveryError({ code: 'BACKEND_CORRUPT', problem, advice }, { cause })
}
