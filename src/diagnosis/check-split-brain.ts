/** Checks that all endpoints and members belong to one cluster with one history. */
import { idToHex } from '../base/ids.js'
import {
  ago,
  type Examination,
  hasLeader,
  isConnected,
  isUp,
  listed,
  type Observation,
} from './examination.js'
import type { Finding } from './finding.js'
import { howToAddMember, removeMember } from './suggestion.js'

const MISMATCH = 'etcd_network_peer_history_mismatch_timestamp_seconds'
/** An older mismatch no longer explains why a member is disconnected. */
const MISMATCH_AGE_MS_MAX = 3_600_000
/** A running peer redials several times per second, so after this time it has been stopped. */
const REDIAL_MS_MAX = 10_000

function checkClusters({ observations, otherClusters = [] }: Examination): readonly Finding[] {
  const up = observations.filter(isUp)
  const header = up[0]?.status?.header
  if (otherClusters.length === 0 || header === undefined) return []
  const own = {
    clusterId: header.clusterId,
    revision: Math.max(...up.map(({ status }) => status?.header?.revision ?? 0)),
    members: up,
  }
  const each = [own, ...otherClusters].map(({ clusterId, members, revision }) => {
    const names = listed(members.map(({ name, endpoint }) => `${name} at ${endpoint}`))
    return `${names} (cluster ${idToHex(clusterId)}, revision ${revision})`
  })
  const what =
    `Split brain: the endpoints belong to ${each.length} separate clusters, so clients see ` +
    `different data depending on the endpoint: ${each.join('; ')}. The other findings are about ` +
    'the first.'
  const remedy =
    'if an endpoint is wrong, correct it here and in your clients. Otherwise decide which data ' +
    'to keep, stop the members of the other cluster, move their data directories away, and add ' +
    'them again'
  return [{ severity: 'broken', about: 'cluster', what, remedy }]
}

/**
 * When a peer last rejected this member for its history, or undefined. Both sides reject each
 * other, so the side with a leader counts as the cluster.
 */
export function historyMismatchMs(
  { member }: Observation,
  { observations, nowMs }: Examination,
): number | undefined {
  const led = observations.filter(hasLeader)
  const times = (led.length > 0 ? led : observations)
    .filter((peer) => !isConnected(peer, member.ID))
    .flatMap(({ metrics }) => metrics?.samples(MISMATCH) ?? [])
    .filter(({ labels }) => labels.Remote === idToHex(member.ID))
    .map(({ value }) => value * 1000)
  const lastMs = Math.max(0, ...times)
  return nowMs - lastMs < MISMATCH_AGE_MS_MAX ? lastMs : undefined
}

function checkHistories(examination: Examination): readonly Finding[] {
  const { observations, nowMs } = examination
  return observations.flatMap((observation): readonly Finding[] => {
    const lastMs = historyMismatchMs(observation, examination)
    if (lastMs === undefined) return []
    // A member that never got into the cluster has no name there.
    const urls = observation.member.peerURLs.join(',')
    const what =
      `Cluster history mismatch: the member at ${urls} has the same cluster id as its peers but ` +
      `different data, and was last rejected ${ago(lastMs, nowMs)}. The cluster was bootstrapped ` +
      'twice, or not all members were restored from one backup.'
    const finding = { severity: 'broken', about: observation.name, what } as const
    if (!observations.some(hasLeader)) {
      const remedy =
        'decide which data to keep, restore all members from one snapshot of it, and keep their ' +
        'old data directories'
      return [{ ...finding, remedy }]
    }
    const remedy =
      'unless you need its data, stop it, move its data directory away, and remove it with ' +
      `this command; then ${howToAddMember(examination, observation)}`
    return [{ ...finding, remedy, commands: [removeMember(examination, observation)] }]
  })
}

/** Members of an earlier cluster with this id, which are not in the member list. */
function checkFormerMembers({ observations, nowMs }: Examination): readonly Finding[] {
  const memberIds = observations.map(({ member }) => idToHex(member.ID))
  const ids = observations.flatMap(({ metrics, clockAheadMs = 0 }) =>
    (metrics?.samples(MISMATCH) ?? [])
      .filter(({ value }) => nowMs + clockAheadMs - value * 1000 < REDIAL_MS_MAX)
      .map(({ labels }) => labels.Remote ?? ''),
  )
  return [...new Set(ids)]
    .filter((id) => !memberIds.includes(id))
    .map((id) => ({
      severity: 'danger',
      about: id,
      what:
        'Cluster history mismatch: it is not a member, but keeps connecting with the same ' +
        'cluster id and different data. This cluster was bootstrapped again or restored without it.',
      remedy: 'stop it, and keep its data directory until you know that no keys are missing here',
    }))
}

export const checkSplitBrain = (examination: Examination): readonly Finding[] =>
  [checkClusters, checkHistories, checkFormerMembers].flatMap((check) => check(examination))
