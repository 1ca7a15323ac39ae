/**
 * Downgrading a cluster to the previous minor version. etcd members must be replaced for that.
 * Members of this program run under every cluster version from 3.0 on, so their cluster can be
 * downgraded step by step, and waits at each version until etcd members have joined.
 */
import { SERVER_VERSION } from '../../base/version.js'
import {
  allowedDowngradeOf,
  clusterVersionOf,
  compareVersions,
  type DowngradeInfo,
  formatVersion,
  parseVersion,
  type Version,
} from './cluster-version.js'

/** What a member knows of another one. */
export interface OtherServer {
  /** Undefined if it did not respond. */
  readonly version: Version | undefined
  readonly isOfThisProgram: boolean
}

interface ClusterState {
  readonly version: Version | undefined
  readonly downgrade: DowngradeInfo
}

const isUpTo = (target: Version, version: Version | undefined): boolean =>
  version !== undefined && compareVersions(clusterVersionOf(version), target) <= 0

/** The target of the downgrade in progress, if any. */
const targetOf = ({ downgrade }: ClusterState): Version | undefined =>
  downgrade.isEnabled ? parseVersion(downgrade.targetVersion) : undefined

/** Whether the cluster version has reached the target of the downgrade in progress. */
export function hasReachedTarget(cluster: ClusterState): boolean {
  const target = targetOf(cluster)
  return target !== undefined && isUpTo(target, cluster.version)
}

/** The first etcd version that keeps running when the cluster version drops below its own. */
const FIRST_SURVIVING_DOWNGRADE: Version = { major: 3, minor: 6, patch: 0, preRelease: '' }

/** The cluster version that the leader should propose now for a downgrade, if any. */
export function nextDowngradeVersion(
  cluster: ClusterState,
  others: readonly OtherServer[],
): Version | undefined {
  const target = targetOf(cluster)
  if (target === undefined || isUpTo(target, cluster.version)) return undefined
  const survivesDowngrade = ({ version, isOfThisProgram }: OtherServer): boolean =>
    isOfThisProgram ||
    (version !== undefined && compareVersions(version, FIRST_SURVIVING_DOWNGRADE) >= 0) ||
    isUpTo(target, version)
  return others.every(survivesDowngrade) ? target : undefined
}

/**
 * Whether the downgrade in progress is complete: at least one member cannot run under a later
 * version, which keeps the cluster version down, and no etcd member remains to be replaced. The
 * others may run this program, because etcd lets no new member join until a downgrade is complete.
 */
export function isDowngraded(cluster: ClusterState, others: readonly OtherServer[]): boolean {
  const target = targetOf(cluster)
  if (target === undefined) return false
  const own = { version: parseVersion(SERVER_VERSION), isOfThisProgram: true }
  const all = [own, ...others]
  return (
    all.every(({ version, isOfThisProgram }) => isOfThisProgram || isUpTo(target, version)) &&
    all.some(({ version }) => isUpTo(target, version))
  )
}

/** Why the cluster cannot be downgraded to `target` now; undefined if it can. */
export function checkDowngrade(
  cluster: ClusterState,
  target: Version,
  others: readonly OtherServer[],
):
  | 'CLUSTER_VERSION_UNAVAILABLE'
  | 'INVALID_DOWNGRADE_TARGET'
  | 'DOWNGRADE_IN_PROGRESS'
  | undefined {
  const { version, downgrade } = cluster
  if (version === undefined) return 'CLUSTER_VERSION_UNAVAILABLE'
  const allowed = allowedDowngradeOf(version)
  if (allowed === undefined || compareVersions(target, allowed) !== 0) {
    return 'INVALID_DOWNGRADE_TARGET'
  }
  const isNextStep =
    hasReachedTarget(cluster) && others.every(({ isOfThisProgram }) => isOfThisProgram)
  return downgrade.isEnabled && !isNextStep ? 'DOWNGRADE_IN_PROGRESS' : undefined
}

/**
 * The server version that a member reports to its peers. An etcd leader completes a downgrade when
 * all members report its target version, which members of this program are compatible with.
 */
export const claimedVersion = (cluster: ClusterState): string => {
  const target = targetOf(cluster)
  return target !== undefined && hasReachedTarget(cluster) ? formatVersion(target) : SERVER_VERSION
}
