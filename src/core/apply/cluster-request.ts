/** Entries about the cluster itself: its version, a downgrade, or a member's attributes. */
import type { V3Request } from '../../wire/raft-envelope.js'
import { parseVersion } from '../membership/cluster-version.js'
import type { Membership } from '../membership/membership.js'
import type { MembershipSinks } from '../membership/sinks.js'

export type ClusterRequest = Extract<
  V3Request,
  { operation: 'clusterVersionSet' | 'clusterMemberAttrSet' | 'downgradeInfoSet' }
>

export const isClusterRequest = (entry: V3Request): entry is ClusterRequest =>
  entry.operation === 'clusterVersionSet' ||
  entry.operation === 'clusterMemberAttrSet' ||
  entry.operation === 'downgradeInfoSet'

/** Returns false, and changes nothing, if the entry has an invalid version. */
export function applyClusterRequest(
  membership: Membership,
  entry: ClusterRequest,
  sinks: MembershipSinks,
): boolean {
  if (entry.operation === 'clusterVersionSet') {
    const version = parseVersion(entry.request.ver)
    if (version === undefined) return false
    membership.setVersion(version, sinks)
  } else if (entry.operation === 'clusterMemberAttrSet') {
    const { memberID, memberAttributes } = entry.request
    const { name = '', clientUrls = [], key = '' } = memberAttributes ?? {}
    membership.setAttributes(memberID, { name, clientUrls, key }, sinks)
  } else {
    const { enabled, ver } = entry.request
    // As in etcd, the target version is ignored unless the downgrade is enabled.
    membership.setDowngrade({ isEnabled: enabled, targetVersion: enabled ? ver : '' }, sinks)
  }
  return true
}
