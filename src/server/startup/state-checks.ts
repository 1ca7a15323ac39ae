/** Checks of the restored state that prevent a start from ending in an invariant violation. */

import { shellWord } from '../../base/format/shell-word.js'
import { dryRunChanges } from '../../core/membership/dry-run.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import type { Member } from '../../member/member.js'
import { entriesFrom } from '../bootstrap/force-new-cluster.js'
import { assertRevisionFits } from '../datadir/revision-limit.js'
import { type RescueConfig, rescue } from '../recovery/advice.js'
import { RecoveryError } from '../recovery/recovery-error.js'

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
  if (start.forcedAfter !== undefined) assertVoterRemains(member, start, config)
}

/** Throws if the entries that `--force-new-cluster` added remove the last voter. */
function assertVoterRemains(
  { membership, backend }: RestoredMember,
  { snapshot, storage }: StartPoint,
  config: RescueConfig,
): void {
  const { lastVoterRemovedAt: index } = dryRunChanges({
    membership,
    voters: snapshot?.metadata.confState.voters ?? [],
    entries: entriesFrom(storage, storage.firstIndex()),
    appliedIndex: backend.consistentIndex,
  })
  if (index === undefined) return
  const problem = `--force-new-cluster cannot make the member in ${config.dataDir} a voter`
  throw new RecoveryError({ code: 'NO_VOTER', problem, advice: rescue(config) })
}
