import { MemberMetrics } from '../../src/diagnosis/member-metrics.js'
import { type Alarm, alarmsOf } from '../data/cluster/alarms.js'
import { type ClusterHealth, clusterHealth } from '../data/cluster/cluster-health.js'
import type { Voters } from '../data/cluster/quorum.js'
import { idName } from '../data/hex-ids.js'
import type { Calls } from './lost-response.js'
import type { MemberClient } from './member-client.js'
import type { MemberEntry, MemberListResponse, StatusResponse } from './messages.js'

/** The cluster's state as the member sees it at one moment. */
export interface ClusterState {
  readonly status: StatusResponse
  readonly members: readonly MemberEntry[]
  readonly alarms: readonly Alarm[]
  /** `ok`, or why the member is not healthy. */
  readonly health: string
  /** Undefined = `/metrics` is not served here. */
  readonly metrics: MemberMetrics | undefined
}

/** A member's name, or its id if it has not started yet. */
export const nameOfMember = ({ members }: ClusterState, id = '0'): string =>
  members.find(({ ID }) => ID === id)?.name || idName(id)

/**
 * Whether this member is connected to another; undefined = metrics are not served. A peer that was
 * never reached has no sample.
 */
export function isConnected({ metrics, status }: ClusterState, id: string): boolean | undefined {
  if (id === status.header.member_id) return true
  if (metrics === undefined) return undefined
  const peer = idName(id)
  return metrics
    .samples('etcd_network_active_peers')
    .some(({ labels, value }) => labels.Remote === peer && value > 0)
}

/** Counts the voting members, optionally excluding one that is about to be removed. */
export function votersOf(state: ClusterState, without?: string): Voters {
  const voters = state.members.filter(({ ID, isLearner }) => isLearner !== true && ID !== without)
  const connected = voters.filter(({ ID }) => isConnected(state, ID) !== false)
  return { count: voters.length, connected: connected.length }
}

/** The health of the whole cluster, as far as this member sees it. */
export function healthOf(state: ClusterState): ClusterHealth {
  const { members, status, health } = state
  const missing = members.filter(({ ID }) => isConnected(state, ID) === false)
  return clusterHealth({
    voters: votersOf(state),
    missing: missing.map(({ ID }) => nameOfMember(state, ID)),
    memberCount: members.length,
    hasLeader: status.leader !== undefined,
    health,
  })
}

/** The sort key: members that have not started yet come last. */
const sortKey = ({ name = '', ID }: MemberEntry): string => (name === '' ? `\uffff${ID}` : name)

/** Lists the members with a serializable read, which needs no quorum. */
export async function readMembers(
  calls: Calls,
  signal?: AbortSignal,
): Promise<readonly MemberEntry[]> {
  const request = { linearizable: false }
  return (
    (await calls.call<MemberListResponse>('cluster/member/list', request, signal)).members ?? []
  )
}

export async function readCluster(
  calls: MemberClient,
  signal?: AbortSignal,
): Promise<ClusterState> {
  const [status, list, health, metrics] = await Promise.all([
    calls.call<StatusResponse>('maintenance/status', {}, signal),
    readMembers(calls, signal),
    readHealth(calls, signal),
    readMetrics(calls, signal),
  ])
  const alarms = alarmsOf(status.errors ?? [])
  const members = list.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
  return { status, members, alarms, health, metrics }
}

async function readHealth(calls: MemberClient, signal?: AbortSignal): Promise<string> {
  const { text } = await calls.page('health', signal)
  try {
    const { health, reason } = JSON.parse(text) as { health?: string; reason?: string }
    return health === 'true' ? 'ok' : reason || 'unhealthy'
  } catch {
    return 'unknown'
  }
}

/** Undefined if the member serves no metrics. */
export async function readMetrics(
  calls: MemberClient,
  signal?: AbortSignal,
): Promise<MemberMetrics | undefined> {
  const { status, text } = await calls.metrics(signal)
  if (status !== 200) return undefined
  return new MemberMetrics(text)
}
