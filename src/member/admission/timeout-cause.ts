import type { ErrorCode } from '../../base/errors.js'
import { NO_MEMBER } from '../../base/ids.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'

interface Connectivity extends Pick<MemberOptions, 'id' | 'network' | 'settings'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'electedMs' | 'isLeader' | 'leaderId'>
}

/** Guesses why a proposal from `startedMs` has timed out, as etcd does. */
export function timeoutCause(member: Connectivity, startedMs: number): ErrorCode {
  const { leadership, network, settings } = member
  const { electedMs, leaderId } = leadership
  const lostMs = electedMs - 2 * settings.electionTimeoutMs
  if (startedMs > lostMs && startedMs < electedMs) return 'TIMEOUT_LEADER_FAILURE'
  if (leaderId === NO_MEMBER) return 'TIMEOUT'
  if (leadership.isLeader) {
    return isConnectedToQuorumSince(member, startedMs) ? 'TIMEOUT' : 'TIMEOUT_CONNECTION_LOST'
  }
  const since = network.activeSinceMs(leaderId)
  return since !== undefined && since <= startedMs ? 'TIMEOUT' : 'TIMEOUT_CONNECTION_LOST'
}

function isConnectedToQuorumSince(member: Connectivity, startedMs: number): boolean {
  const voters = member.current.state.membership.votingMembers()
  const connected = voters.filter(({ id }) => {
    const since = id === member.id ? 0 : member.network.activeSinceMs(id)
    return since !== undefined && since <= startedMs
  })
  return connected.length > voters.length / 2
}
