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
  /** `weak`: the cluster works, but a member is down. */
  readonly kind: 'good' | 'weak' | 'bad'
  readonly text: string
  /** The problem and its remedy; undefined = no problem. */
  readonly advice?: string
}

/** `m1`, `m1 and m2`, `m1, m2 and m3`. */
function listText(names: readonly string[], conjunction: 'and' | 'or'): string {
  const last = names.at(-1) ?? ''
  return names.length < 2 ? last : `${names.slice(0, -1).join(', ')} ${conjunction} ${last}`
}

/** The health of the whole cluster, not just of the member that serves the page. */
export function clusterHealth(view: ClusterView): ClusterHealth {
  const { voters, missing, memberCount, hasLeader, health } = view
  const needed = quorumOf(voters.count)
  if (voters.connected < needed) {
    const advice = [
      `There is no quorum: ${voters.count} members vote, ${needed} of them must run, and this`,
      `member reaches ${voters.connected} of them, counting itself. Without a quorum, writes and`,
      `linearizable reads fail. Start ${listText(missing, 'or')} again, or repair the network`,
      'between them. If they are permanently lost, restore a snapshot.',
    ]
    return { kind: 'bad', text: 'no quorum', advice: advice.join(' ') }
  }
  if (!hasLeader) {
    const advice = 'There is no leader at the moment. The members elect one within seconds.'
    return { kind: 'bad', text: 'no leader', advice }
  }
  if (health !== 'ok') return { kind: 'bad', text: health }
  if (missing.length === 0) return { kind: 'good', text: 'healthy' }
  const verb = missing.length === 1 ? 'is' : 'are'
  return {
    kind: 'weak',
    text: `${missing.length} of ${memberCount} members down`,
    advice: `${listText(missing, 'and')} ${verb} not connected. The cluster works: ${votesText(voters)}`,
  }
}
