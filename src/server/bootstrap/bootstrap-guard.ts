import { shellCommand } from '../../base/format/shell-word.js'
import { idToHex } from '../../base/ids.js'
import {
  type ClusterMember,
  computeMemberId,
  parseMembers,
} from '../../core/membership/cluster-member.js'
import type { Membership } from '../../core/membership/membership.js'
import type { RemoteCluster } from '../../net/peer/calls/cluster-discovery.js'

/** Advice for a member that has lost its data. */
export const REPLACE_ADVICE =
  'replace it (member remove, then member add, and start it with --initial-cluster-state existing)'

const JOIN_ADVICE = 'start this one with --initial-cluster-state existing'

/** The default of `--initial-cluster-token`, which identifies no particular cluster. */
const DEFAULT_TOKEN = 'etcd-cluster'

/** The cluster that the flags of a member describe. */
export interface PlannedCluster {
  readonly membership: Membership
  readonly own: ClusterMember
  /** Its `--initial-cluster-token`. */
  readonly token: string
}

/**
 * Returns why this member must not bootstrap the cluster in its flags while a member of `remote` is
 * responding; undefined if it may. etcd bootstraps regardless, even after data loss, and that
 * member never finds its peers because they belong to another cluster. With a distinct token, a new
 * cluster may replace a running one member by member.
 */
export function bootstrapProblem(
  planned: PlannedCluster,
  remote: RemoteCluster,
): string | undefined {
  const { membership, own } = planned
  const members = parseMembers(remote.membersJson) ?? []
  const known = members.find(({ id }) => id === own.id)
  if (known !== undefined && known.clientUrls.length > 0) {
    const problem = `member ${idToHex(own.id)} has already been bootstrapped`
    return `${problem}, but its data is missing: ${REPLACE_ADVICE}`
  }
  if (remote.clusterId === membership.clusterId) return undefined
  const here = `the cluster at ${remote.url} is already running`
  const added = members.find(({ peerUrls }) => peerUrls.some((url) => own.peerUrls.includes(url)))
  if (added?.name === '') return `${here}, and this member was added to it: ${JOIN_ADVICE}`
  const hasSameMembers =
    members.length === membership.members().length &&
    members.every(({ id }) => membership.member(id) !== undefined)
  if (hasSameMembers) {
    return (
      `${here} with these members but another cluster id, as after a restore: restore this ` +
      `member like the others, or ${JOIN_ADVICE}`
    )
  }
  if (hasNewToken(planned, members)) return undefined
  if (added === undefined) {
    const peerUrls = `--peer-urls=${own.peerUrls.join(',')}`
    const command = shellCommand(['etcdctl', 'member', 'add', own.name, peerUrls])
    return `${here}, without this member: add it (${command}), then ${JOIN_ADVICE}`
  }
  return (
    `${here} as ${idToHex(remote.clusterId)}, and this member would bootstrap ` +
    `${idToHex(membership.clusterId)}: give all members the same --initial-cluster and ` +
    '--initial-cluster-token, and move away the data directories of those that started with ' +
    `other values; a new cluster at these addresses needs an --initial-cluster-token of its own`
  )
}

/** Whether the token was chosen explicitly and no running member was bootstrapped with it. */
const hasNewToken = ({ token }: PlannedCluster, running: readonly ClusterMember[]): boolean =>
  token !== DEFAULT_TOKEN &&
  running.every(({ id, peerUrls }) => id !== computeMemberId({ peerUrls, token }))
