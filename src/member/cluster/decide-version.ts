import { invariant } from '../../base/invariant.js'
import { MIN_CLUSTER_VERSION, SERVER_VERSION } from '../../base/version.js'
import {
  compareVersions,
  decideClusterVersion,
  parseVersion,
  type Version,
  versionToPropose,
} from '../../core/membership/cluster-version.js'
import { nextDowngradeVersion, type OtherServer } from '../../core/membership/downgrade.js'
import type { Membership } from '../../core/membership/membership.js'

/**
 * The cluster version that the leader should propose; undefined if the current one is correct or no
 * decision is possible yet.
 */
export function decideVersion(
  membership: Pick<Membership, 'version' | 'downgrade'>,
  others: readonly OtherServer[],
): Version | undefined {
  const { downgrade, version: current } = membership
  const target = downgrade.isEnabled ? parseVersion(downgrade.targetVersion) : undefined
  // A restored cluster keeps its downgrade, but starts at the minimum version if a member is down.
  if (target !== undefined && current !== undefined && compareVersions(current, target) >= 0)
    return nextDowngradeVersion(membership, others)
  const [own, minimum] = [SERVER_VERSION, MIN_CLUSTER_VERSION].map(parseVersion)
  invariant(own !== undefined && minimum !== undefined, 'the built-in versions can be parsed')
  const decided = decideClusterVersion([own, ...others.map(({ version }) => version)])
  return versionToPropose({ current, decided, minimum })
}
