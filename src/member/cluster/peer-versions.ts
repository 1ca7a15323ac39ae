import { lacksV2Api, parseVersion } from '../../core/membership/cluster-version.js'
import type { OtherServer } from '../../core/membership/downgrade.js'
import type { Membership } from '../../core/membership/membership.js'
import type { PeerNetwork } from '../../ports/peer-network.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'

interface PeerVersionsOptions extends Pick<MemberOptions, 'id' | 'leaderCalls' | 'network'> {
  readonly current: Pick<CurrentState, 'state'>
}

/** Fetches the server version of every other member. */
export function fetchPeerVersions(
  { id: self, leaderCalls, network, current }: PeerVersionsOptions,
  done: (others: readonly OtherServer[]) => void,
): void {
  const others = current.state.membership.members().filter(({ id }) => id !== self)
  leaderCalls.versions(others, (texts) =>
    done(
      others.map(({ id }, at) => ({
        version: parseVersion(texts[at] ?? ''),
        isOfThisProgram: network.isOfThisProgram(id),
      })),
    ),
  )
}

/**
 * Whether any member is known to run a version of etcd that crashes on an entry for v2 keys. The
 * cluster version is only a lower bound for that version: an older member keeps the cluster version
 * low, and a restored etcd member does not propose one.
 */
export function hasEtcdWithoutV2(membership: Membership, network: PeerNetwork): boolean {
  return membership.members().some(({ id }) => {
    const version = network.etcdVersionOf(id)
    if (version === undefined) return false
    return lacksV2Api(parseVersion(version)) || lacksV2Api(membership.version)
  })
}
