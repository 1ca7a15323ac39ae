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
 * Whether any member, running or stopped, is known to run etcd 3.6 or later. The cluster version
 * does not tell: an older member keeps it low, and a restored etcd member does not propose one.
 */
export const hasEtcdWithoutV2 = (membership: Membership, network: PeerNetwork): boolean =>
  membership.members().some(({ id }) => lacksV2Api(parseVersion(network.etcdVersionOf(id) ?? '')))
