/** Checks of the restored state that prevent a start from ending in an invariant violation. */
import { dryRunChanges } from '../../core/membership/dry-run.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Member } from '../../member/member.js'
import { entriesFrom } from './force-new-cluster.js'
import { type RescueConfig, rescueHint } from './rescue-hint.js'

/**
 * Throws when the Raft log removes the last voter. Releases up to 0.8.1 wrote such logs with
 * `--force-new-cluster`. Call it before the member applies an entry and before `saveForced`.
 */
export function assertVoterRemains(
  { membership, backend }: Pick<Member, 'membership' | 'backend'>,
  { snapshot, storage, forcedAfter }: StartPoint,
  config: RescueConfig,
): void {
  const { lastVoterRemovedAt: index } = dryRunChanges({
    membership,
    voters: snapshot?.metadata.confState.voters ?? [],
    entries: entriesFrom(storage, storage.firstIndex()),
    appliedIndex: backend.consistentIndex,
  })
  if (index === undefined) return
  const problem =
    forcedAfter !== undefined && index > forcedAfter
      ? `--force-new-cluster cannot make the member in ${config.dataDir} a voter`
      : `cannot start from ${config.dataDir}: WAL entry ${index} removes the last voter of the ` +
        'cluster, probably written by an earlier start with --force-new-cluster'
  throw new Error(`${problem}; ${rescueHint(config)}`)
}
