/**
 * The strict reconfiguration checks: whether a membership change may be proposed. Pure functions.
 */
import type { ErrorCode } from '../../base/errors.js'
import type { MemberId } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { type ClusterMember, isStarted } from './cluster-member.js'

/** How long a connection must have lasted to count as healthy, ms. */
export const HEALTH_INTERVAL_MS = 5000
/** How much of the leader's log a learner must have to become a voter. */
const LEARNER_READY_RATIO = 0.9

/** The quorum size for `voterCount` voters. */
export const quorumOf = (voterCount: number): number => Math.floor(voterCount / 2) + 1

const votersOf = (members: readonly ClusterMember[]): readonly ClusterMember[] =>
  members.filter((member) => !member.isLearner)

/** Voters that have ever run. */
export const startedVoterCount = (members: readonly ClusterMember[]): number =>
  votersOf(members).filter(isStarted).length

/**
 * Whether the started voters are a quorum after adding a voter. A single member may always add one.
 */
export function isReadyToAddVotingMember(members: readonly ClusterMember[]): boolean {
  const voterCount = votersOf(members).length + 1
  const started = startedVoterCount(members)
  return (started === 1 && voterCount === 2) || started >= quorumOf(voterCount)
}

/**
 * Whether one more voter leaves the quorum size as it is, as after the removal of one of three
 * voters. Such a member need not catch up as a learner: writes never wait for it.
 */
export const hasVoterVacancy = (members: readonly ClusterMember[]): boolean =>
  votersOf(members).length % 2 === 0

/** Whether the remaining started voters are a quorum of the remaining voters. */
export function isReadyToRemoveVotingMember(
  members: readonly ClusterMember[],
  id: MemberId,
): boolean {
  const staying = votersOf(members).filter((member) => member.id !== id)
  return startedVoterCount(staying) >= quorumOf(staying.length)
}

/** Whether the started voters with the learner, which counts as started, are a quorum. */
export function isReadyToPromoteMember(members: readonly ClusterMember[]): boolean {
  const voterCount = votersOf(members).length + 1
  return startedVoterCount(members) + 1 >= quorumOf(voterCount)
}

/** Whether a learner's log is near enough to the leader's. Both are match indexes. */
export const isLearnerCaughtUp = (learnerMatch: number, leaderMatch: number): boolean =>
  learnerMatch >= leaderMatch * LEARNER_READY_RATIO

/** The connections to other members, for the checks of health. */
export interface Connections {
  readonly localId: MemberId
  /** Monotonic time in milliseconds. */
  readonly nowMs: number
  /** Since when the peer has been continuously connected; `undefined` if it is not connected. */
  activeSinceMs(id: MemberId): number | undefined
}

function isHealthy(id: MemberId, connections: Connections): boolean {
  if (id === connections.localId) return true
  const since = connections.activeSinceMs(id)
  return since !== undefined && since < connections.nowMs - HEALTH_INTERVAL_MS
}

const healthyCount = (voters: readonly ClusterMember[], connections: Connections): number =>
  voters.filter((voter) => isHealthy(voter.id, connections)).length

/**
 * Whether the connected voters would still be a quorum with one more voter that is down. etcd also
 * checks this for a learner, which may become that voter. A single member always passes.
 */
function isQuorumAfterAdding(voters: readonly ClusterMember[], connections: Connections): boolean {
  return voters.length === 1 || healthyCount(voters, connections) >= quorumOf(voters.length + 1)
}

/** Why `member` may not be added; undefined if it may. */
export function checkAdd(
  members: readonly ClusterMember[],
  member: Pick<ClusterMember, 'isLearner'>,
  connections: Connections,
): ErrorCode | undefined {
  if (!member.isLearner && !isReadyToAddVotingMember(members)) return 'NOT_ENOUGH_STARTED_MEMBERS'
  return isQuorumAfterAdding(votersOf(members), connections) ? undefined : 'UNHEALTHY_CLUSTER'
}

/**
 * Like `checkAdd`, for a learner in a cluster that replaces dead members. The connected voters need
 * only be a quorum of the current voters, without one more that is down.
 */
export function checkAddSuccessor(
  members: readonly ClusterMember[],
  member: Pick<ClusterMember, 'isLearner'>,
  connections: Connections,
): ErrorCode | undefined {
  invariant(member.isLearner, 'a successor begins as a learner')
  const voters = votersOf(members)
  const isQuorum = healthyCount(voters, connections) >= quorumOf(voters.length)
  return isQuorum ? undefined : 'UNHEALTHY_CLUSTER'
}

/**
 * Why member `id` may not be removed; undefined if it may. Learners always may, and members that
 * are down skip the health check.
 */
export function checkRemove(
  members: readonly ClusterMember[],
  id: MemberId,
  connections: Connections,
): ErrorCode | undefined {
  if (members.some((member) => member.id === id && member.isLearner)) return undefined
  if (!isReadyToRemoveVotingMember(members, id)) return 'NOT_ENOUGH_STARTED_MEMBERS'
  if (id !== connections.localId && connections.activeSinceMs(id) === undefined) return undefined
  const voters = votersOf(members)
  const staying = healthyCount(voters, connections) - 1
  return staying < quorumOf(voters.length - 1) ? 'UNHEALTHY_CLUSTER' : undefined
}

/** Why the learner may not be promoted; undefined if it may. The match indexes are the leader's. */
export function checkPromote(
  members: readonly ClusterMember[],
  progress: { readonly learnerMatch: number; readonly leaderMatch: number },
): ErrorCode | undefined {
  if (!isLearnerCaughtUp(progress.learnerMatch, progress.leaderMatch)) return 'LEARNER_NOT_READY'
  return isReadyToPromoteMember(members) ? undefined : 'NOT_ENOUGH_STARTED_MEMBERS'
}
