/** Checks of the restored state that prevent a start from ending in an invariant violation. */
import { shellWord } from '../../base/format/shell-word.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Member } from '../../member/member.js'
import { entriesFrom } from '../bootstrap/force-new-cluster.js'
import { type RescueConfig, rescueHint } from '../bootstrap/rescue-hint.js'
import { assertRevisionFits } from '../datadir/revision-limit.js'

type RestoredMember = Pick<Member, 'membership' | 'backend' | 'currentRevision'>

/** Throws if the member cannot run. Call it before `persistForcedCluster` and the first apply. */
export function assertStateCanRun(
  member: RestoredMember,
  start: StartPoint,
  config: RescueConfig,
): void {
  const dataDir = shellWord(config.dataDir)
  assertRevisionFits(member.currentRevision, {
    source: config.dataDir,
    etcdSetup: `run etcd on the output of "etcdutl export ${dataDir} --to NEW-DIR"`,
  })
  assertVoterRemains(member, start, config)
}

/**
 * Throws when the Raft log removes the last voter. Releases up to 0.8.1 wrote such logs with
 * `--force-new-cluster`.
 */
function assertVoterRemains(
  { membership, backend }: RestoredMember,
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
