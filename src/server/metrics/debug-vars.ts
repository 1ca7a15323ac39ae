import { idToHex } from '../../base/ids.js'
import { exhaustive } from '../../base/invariant.js'
import type { ProgressStatus, RaftRole } from '../../core/raft/raw-node.js'
import type { Member } from '../../member/member.js'
import { openFilesMax } from '../../platform/process/open-files.js'

const ROLES: Readonly<Record<RaftRole, string>> = {
  follower: 'StateFollower',
  'pre-candidate': 'StatePreCandidate',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
}

function stateName(state: ProgressStatus['state']): string {
  switch (state) {
    case 'probe':
      return 'StateProbe'
    case 'replicate':
      return 'StateReplicate'
    case 'snapshot':
      return 'StateSnapshot'
    default:
      return exhaustive(state)
  }
}

/** The content of `/debug/vars` other than the command line, with etcd's field names. */
export function debugVars(
  member: Pick<Member, 'id' | 'raftStatus'>,
): Readonly<Record<string, unknown>> {
  const memory = process.memoryUsage()
  const { hardState, softState, applied, leadTransferee, progress } = member.raftStatus
  return {
    file_descriptor_limit: openFilesMax() ?? 0,
    memstats: {
      ...memory,
      Alloc: memory.heapUsed + memory.external,
      Sys: memory.heapTotal + memory.external,
      HeapAlloc: memory.heapUsed,
      HeapSys: memory.heapTotal,
    },
    'raft.status': {
      id: idToHex(member.id),
      term: hardState.term,
      vote: idToHex(hardState.vote),
      commit: hardState.commit,
      lead: idToHex(softState.lead),
      raftState: ROLES[softState.role],
      applied,
      progress: Object.fromEntries(
        [...progress].map(([id, { match, next, state }]) => [
          idToHex(id),
          { match, next, state: stateName(state) },
        ]),
      ),
      leadtransferee: idToHex(leadTransferee),
    },
  }
}
