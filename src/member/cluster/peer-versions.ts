import { parseVersion } from '../../core/membership/cluster-version.js'
import type { OtherServer } from '../../core/membership/downgrade.js'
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
