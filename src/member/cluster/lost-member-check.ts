import type { ErrorCode } from '../../base/errors.js'
import type { MemberId } from '../../base/ids.js'
import { HEALTH_INTERVAL_MS } from '../../core/membership/reconfiguration.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import type { Leadership } from '../raft/leadership.js'

interface LostMemberCheckOptions
  extends Pick<MemberOptions, 'clock' | 'id' | 'leaderCalls' | 'network'> {
  readonly current: Pick<CurrentState, 'state'>
  readonly leadership: Pick<Leadership, 'leaderId'>
}

/**
 * Calls `done` without an error if no member is connected to `target`. The other members are asked
 * too, so that one broken link does not make a running member look lost.
 */
export function checkLost(
  options: LostMemberCheckOptions,
  target: MemberId,
  done: (failure: ErrorCode | undefined) => void,
): void {
  const { clock, current, id: self, leaderCalls, leadership, network } = options
  const isConnected = (id: MemberId): boolean => network.activeSinceMs(id) !== undefined
  const isAlive = (): boolean =>
    target === self || target === leadership.leaderId || isConnected(target)
  if (isAlive()) {
    done('INVITE_MEMBER_ALIVE')
    return
  }
  // A member that has just started or is isolated does not know yet which members are running.
  const sinceMs = network.activeSinceMs(leadership.leaderId) ?? Number.POSITIVE_INFINITY
  if (leadership.leaderId !== self && sinceMs >= clock.monotonicMs() - HEALTH_INTERVAL_MS) {
    done('UNHEALTHY_CLUSTER')
    return
  }
  const others = current.state.membership
    .members()
    .filter(({ id }) => id !== self && isConnected(id))
  leaderCalls.silences(others, (reports) => {
    const isHeard = reports.some((report) => {
      // Members that run etcd cannot report.
      const silence = typeof report === 'string' ? undefined : report.silences.get(target)
      return silence?.wasHeard === true && silence.silentMs === 0
    })
    if (isHeard || isAlive()) done('INVITE_MEMBER_ALIVE')
    else done(reports.includes('silent') ? 'UNHEALTHY_CLUSTER' : undefined)
  })
}
