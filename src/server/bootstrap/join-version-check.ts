import { idToHex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { MIN_CLUSTER_VERSION, SERVER_VERSION } from '../../base/version.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import {
  compareVersions,
  formatVersion,
  isCompatibleWithCluster,
  joinableRange,
  parseVersion,
} from '../../core/membership/cluster-version.js'
import {
  type CallOptions,
  fetchDowngradeEnabled,
  fetchVersion,
} from '../../net/peer/calls/cluster-discovery.js'
import type { Log } from '../../ports/log.js'

/**
 * Whether the version of a running cluster allows this member to join. Logs each incompatible
 * member with etcd's message. Returns false if no member responds.
 */
export async function isJoinableVersion(
  others: readonly ClusterMember[],
  calls: CallOptions,
  log: Log,
): Promise<boolean> {
  const reported = await Promise.all(
    others.map(async ({ id, peerUrls }) => {
      const versions = await fetchVersion(peerUrls, calls)
      return { id, text: versions?.etcdcluster ?? '' }
    }),
  )
  const server = parseVersion(SERVER_VERSION)
  const minimum = parseVersion(MIN_CLUSTER_VERSION)
  invariant(server !== undefined && minimum !== undefined, 'the built-in versions can be parsed')
  const isAbove = ({ text }: { readonly text: string }): boolean => {
    const version = parseVersion(text)
    return version !== undefined && compareVersions(version, server) > 0
  }
  // Ask about a downgrade only if necessary: the response needs a quorum, which the others may lack
  // until this member runs.
  const urls = others.flatMap(({ peerUrls }) => peerUrls)
  const isDowngrading =
    reported.some(isAbove) && (await fetchDowngradeEnabled(urls, calls)) === true
  const range = joinableRange({ server, minimum, isDowngrading })
  for (const { id, text } of reported) {
    const version = parseVersion(text)
    if (version === undefined || isCompatibleWithCluster([text], range)) continue
    const isLow = compareVersions(version, range.lowest) < 0
    log.warn(`cluster version of remote member is not compatible; too ${isLow ? 'low' : 'high'}`, {
      'remote-member-id': idToHex(id),
      'remote-member-cluster-version': text,
      ...(isLow
        ? { 'minimum-cluster-version-supported': formatVersion(range.lowest) }
        : { 'maximum-cluster-version-supported': formatVersion(range.highest) }),
    })
  }
  return isCompatibleWithCluster(
    reported.map(({ text }) => text),
    range,
  )
}
