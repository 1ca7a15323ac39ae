/** Decides the next step of a joining member from the state of the cluster. */
import { idToHex, type MemberId } from '../base/ids.js'
import { type ClusterMember, isStarted } from '../core/membership/cluster-member.js'
import { hasVoterVacancy } from '../core/membership/reconfiguration.js'

/** The joining member, as the others will know it. */
export interface Joiner {
  readonly name: string
  /** Advertised, sorted. */
  readonly peerUrls: readonly string[]
  /** Whether `--permanent-learners` names it. */
  readonly isPermanentLearner?: boolean
}

/** The cluster at one moment. */
export interface ClusterView {
  readonly members: readonly ClusterMember[]
  readonly hasQuorum: boolean
}

type JoinStep =
  | { readonly kind: 'remove'; readonly member: ClusterMember }
  | { readonly kind: 'add' }
  | { readonly kind: 'wait'; readonly why: string }
  | { readonly kind: 'refuse'; readonly why: string }

const refuse = (why: string): JoinStep => ({ kind: 'refuse', why })

/** The members that have the joiner's name or one of its peer URLs. */
export const conflictingMembers = (
  { name, peerUrls }: Joiner,
  members: readonly ClusterMember[],
): readonly ClusterMember[] =>
  members.filter(
    (member) => member.name === name || member.peerUrls.some((url) => peerUrls.includes(url)),
  )

const hasSameUrls = (member: ClusterMember, { peerUrls }: Joiner): boolean =>
  member.peerUrls.length === peerUrls.length &&
  member.peerUrls.every((url) => peerUrls.includes(url))

/**
 * The unused entry that an earlier attempt of the joiner added. Call this only if the join marker
 * of that attempt exists: without it, a process may have run under that id and lost its disk.
 */
export function findUnusedSlot(
  joiner: Joiner,
  members: readonly ClusterMember[],
): ClusterMember | undefined {
  const [conflict, ...others] = conflictingMembers(joiner, members)
  if (conflict === undefined || others.length > 0 || isStarted(conflict)) return undefined
  const hasRightRole = conflict.isLearner || !joiner.isPermanentLearner
  return hasRightRole && hasSameUrls(conflict, joiner) ? conflict : undefined
}

/**
 * Whether a joiner that `--max-learners` keeps out joins as a voter. Raising the limit for it is no
 * option: etcd members apply their own limit, also when they join later and replay the Raft log,
 * and would skip the addition. A learner without a name is still joining, and is awaited.
 */
export const mayJoinAsVoter = (joiner: Joiner, members: readonly ClusterMember[]): boolean =>
  !joiner.isPermanentLearner && hasVoterVacancy(members) && members.every(isStarted)

/** Says which learners keep a joiner out, and what to do about them. */
export function learnerLimitAdvice(members: readonly ClusterMember[]): string {
  const names = members.filter(({ isLearner }) => isLearner).map(nameOrId)
  return (
    `(learners: ${names.join(', ') || 'none'}). Unless a learner is about to be promoted, ` +
    'raise --max-learners on all members, or remove a learner'
  )
}

const WITHOUT_QUORUM =
  'bring back the members that are down; if they are lost for good, create a new cluster from ' +
  'the surviving data directories with "etcdutl rescue", then start this one again'

/**
 * Plans the next step. `alive` holds the conflicting members that respond, which are never
 * replaced. A lost voter is removed before its successor is added. That does not weaken the quorum:
 * the lost voter was not voting, and the successor enlarges the quorum only once it has caught up.
 */
export function planJoin(
  joiner: Joiner,
  view: ClusterView,
  alive: ReadonlySet<MemberId>,
): JoinStep {
  const conflicts = conflictingMembers(joiner, view.members)
  for (const conflict of conflicts) {
    const problem = problemOf(joiner, conflict, alive.has(conflict.id))
    if (problem !== undefined) return refuse(problem)
  }
  const [conflict] = conflicts
  const voters = view.members.filter(({ isLearner }) => !isLearner)
  if (conflict !== undefined && !conflict.isLearner && voters.length <= 2)
    return refuse(view.hasQuorum ? stillVotes(conflict) : lostOneOfTwo(conflict))
  if (!view.hasQuorum)
    return { kind: 'wait', why: `the cluster cannot elect a leader: ${WITHOUT_QUORUM}` }
  return conflict === undefined ? { kind: 'add' } : { kind: 'remove', member: conflict }
}

function problemOf(
  { name, peerUrls }: Joiner,
  conflict: ClusterMember,
  isAlive: boolean,
): string | undefined {
  const id = idToHex(conflict.id)
  const label = conflict.name === '' ? id : `${conflict.name} (${id})`
  if (conflict.name !== name && isStarted(conflict)) {
    const url = conflict.peerUrls.find((one) => peerUrls.includes(one)) ?? ''
    return (
      `the peer URL ${url} belongs to the member ${label}: give this one a URL of its own ` +
      `(--initial-advertise-peer-urls), or remove that one first (etcdctl member remove ${id})`
    )
  }
  if (!isAlive) return undefined
  return (
    `the member ${label} at ${conflict.peerUrls.join(',')} is alive, and only a lost member is ` +
    'replaced: give this one another --name and peer URL, or stop that one'
  )
}

const nameOrId = ({ id, name }: ClusterMember): string => (name === '' ? idToHex(id) : name)

/** Two voters have a quorum only if both are alive. */
const stillVotes = (conflict: ClusterMember): string =>
  `the member ${nameOrId(conflict)} is one of two voters, and ` +
  'the two still agree on a leader: it is alive, though it cannot be reached from here. Give ' +
  'this one another --name and peer URL, or stop that one'

const lostOneOfTwo = (conflict: ClusterMember): string =>
  `the member ${nameOrId(conflict)} that this one would replace ` +
  'is one of two voters: without its vote the cluster can neither remove nor add a member. Start ' +
  'the other one once with --force-new-cluster, then this one again' +
  (isStarted(conflict)
    ? ''
    : '; or, if it was added a moment ago (member add) and never ran, start it with the settings ' +
      'that member add printed in place of --join')
