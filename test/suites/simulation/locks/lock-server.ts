import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { QueuedCalls } from '../../../../src/api/v3/concurrency/queued-calls.js'
import { LeaderGuard } from '../../../../src/api/v3/leader-guard.js'
import type { ServiceContext } from '../../../../src/api/v3/service-context.js'
import { serviceMethods } from '../../../../src/api/v3/services.js'
import type { Member } from '../../../../src/member/member.js'
import { MemoryChannel } from '../../../../src/net/grpc/memory-channel.js'
import { CALLS_GRACE_MS } from '../../../../src/net/grpc/server.js'
import { OPEN_ACCESS } from '../../../api/v3/open-access.js'
import type { SimulatedNode } from '../node.js'
import { servicesOf } from '../workload/services.js'
import type { World } from '../world/world.js'

/** The interval at which a shutdown checks for remaining waiters, microseconds. */
const POLL_US = 5000

/** The production v3 services of one process, including Lock and Election. */
export class LockServer {
  readonly channel: MemoryChannel
  readonly queuedCalls = new QueuedCalls()
  readonly #node: SimulatedNode
  readonly #member: Member

  constructor(world: World, node: SimulatedNode, member: Member) {
    this.#node = node
    this.#member = member
    const onError = (error: unknown): void =>
      world.fail('no-crash', `a handler threw ${error instanceof Error ? error.stack : error}`)
    const used: Omit<ServiceContext, 'passwords' | 'tokens' | 'logins'> = {
      member,
      access: OPEN_ACCESS,
      clientRequests: new ClientVersionCounts(),
      requestBytesMax: member.settings.requestBytesMax,
      responseBudget: servicesOf(node, member).budget,
      txnOpsMax: 128,
      queuedCalls: this.queuedCalls,
      onError,
    }
    // Only the Auth service needs the rest.
    const methods = serviceMethods(used as ServiceContext, new LeaderGuard(member))
    this.channel = new MemoryChannel({ methods, onError })
  }

  /** The steps of a server's graceful shutdown that concern the waiters. */
  stop(onStopped: () => void): void {
    const { life } = this.#member
    const untilMs = this.#node.nowMs() + CALLS_GRACE_MS
    const poll = (): void => {
      if (this.queuedCalls.isEmpty || this.#node.nowMs() >= untilMs) life.stop(onStopped)
      else this.#node.defer(POLL_US, poll)
    }
    life.prepareStop()
    this.queuedCalls.stop()
    poll()
  }
}
