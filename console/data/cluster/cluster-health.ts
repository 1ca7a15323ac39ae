import { QUORUM_REMEDY } from '../../../src/diagnosis/check-members.js'
import { listed } from '../../../src/diagnosis/examination.js'
import { quorumOf, type Voters, votesText } from './quorum.js'

/** The cluster as one member sees it. */
export interface ClusterView {
  readonly voters: Voters
  /** Names of the members that this member is not connected to, including learners. */
  readonly missing: readonly string[]
  readonly memberCount: number
  readonly hasLeader: boolean
  /** `ok`, or the reason that the member gives for being unhealthy. */
  readonly health: string
}

export interface ClusterHealth {
  /** `weak`: the cluster works, but a member is unreachable. */
  readonly kind: 'good' | 'weak' | 'bad'
  readonly text: string
  /** The problem and its remedy; undefined = no problem. */
  readonly advice?: string
}

/** The health of the whole cluster, as far as the member that serves the page can tell. */
export function clusterHealth(view: ClusterView): ClusterHealth {
  const { voters, missing, memberCount, hasLeader, health } = view
  const needed = quorumOf(voters.count)
  const unreachable = `This member cannot reach ${listed(missing)}.`
  if (voters.connected < needed) {
    const advice =
      `There is no quorum: ${needed} members are needed, and only ${voters.connected} of ` +
      `${voters.count} voters ${voters.connected === 1 ? 'is' : 'are'} connected. ${unreachable} ` +
      `Its writes and linearizable reads fail. To recover, ${QUORUM_REMEDY}.`
    return { kind: 'bad', text: 'no quorum', advice }
  }
  if (!hasLeader) {
    const advice =
      'This member has no leader, so its writes and linearizable reads fail. If this lasts ' +
      'longer than an election, check the server logs and the network between the members.'
    return { kind: 'bad', text: 'no leader', advice }
  }
  if (health !== 'ok') return { kind: 'bad', text: health }
  if (missing.length === 0) return { kind: 'good', text: 'healthy' }
  return {
    kind: 'weak',
    text: `${missing.length} of ${memberCount} members unreachable`,
    advice: `${unreachable} The cluster has ${votesText(voters)}`,
  }
}
