import type { Metrics } from '../../api/ops/metrics.js'
import { failureOf } from '../../api/v3/method.js'
import { FullDiskGate } from '../../api/v3/redirect/full-disk-gate.js'
import { MovableStreams } from '../../api/v3/redirect/movable-streams.js'
import { needOf } from '../../api/v3/redirect/quorum-calls.js'
import { NO_MEMBER } from '../../base/ids.js'
import type { Member } from '../../member/member.js'
import { requestTimeoutMs } from '../../member/member-settings.js'
import type { DrainOptions } from '../../net/grpc/connection-drainer.js'
import { DrainState } from '../../net/grpc/drain-state.js'

/** The parts of `--redirect-clients` for the gRPC servers and for the API. */
export interface ClientRedirection {
  readonly draining: DrainOptions
  readonly movableStreams: MovableStreams
  readonly fullDiskGate: FullDiskGate
}

/**
 * Sends the clients of an unhealthy member to other members. Calls `onChange` when redirection
 * starts or stops.
 */
export function redirectClients(
  member: Member,
  metrics: Metrics,
  onChange: () => void,
): ClientRedirection {
  const state = new DrainState()
  // Clients renew a lease after a third of its TTL. With this TTL or more, a third is still left
  // when that renewal times out.
  const longTtlSeconds = (3 * requestTimeoutMs(member.settings)) / 1000
  const movableStreams = new MovableStreams(
    member.settings.electionTicks,
    failureOf('TIMEOUT'),
    (lease) => (member.leaseTtl(lease) ?? 0) >= longTtlSeconds,
  )
  const fullDiskGate = new FullDiskGate(member.health, member.settings.electionTicks)
  member.health.onTick(() => {
    const { shouldRedirect } = member.health
    if (shouldRedirect !== state.isActive) {
      state.isActive = shouldRedirect
      onChange()
    }
    movableStreams.tick(shouldRedirect, member.leaderId !== NO_MEMBER)
    fullDiskGate.tick()
  })
  metrics.onScrape(() =>
    metrics.set(
      'etcd_server_redirected_calls_total',
      state.drainedCount + movableStreams.movedCount,
    ),
  )
  return { draining: { state, needOf }, movableStreams, fullDiskGate }
}
