import { ClientVersionCounts } from '../../../../src/api/v3/client-version-counts.js'
import { clusterMethods } from '../../../../src/api/v3/cluster/cluster-service.js'
import { kvMethods } from '../../../../src/api/v3/kv/kv-service.js'
import { rangeStreamMethod } from '../../../../src/api/v3/kv/range-stream.js'
import { ResponseMemoryBudget } from '../../../../src/api/v3/kv/response-memory-budget.js'
import type { ServiceContext } from '../../../../src/api/v3/service-context.js'
import { overwriteReleasedBuffers } from '../../../../src/base/bytes/buffer-pool.js'
import type { Member } from '../../../../src/member/member.js'
import type { Scheduler } from '../../../../src/ports/clock.js'
import type { RpcMethod } from '../../../../src/ports/rpc.js'
import { OPEN_ACCESS } from '../../../api/v3/open-access.js'
import type { SimulatedNode } from '../node.js'
import { callerAt } from './serve.js'

/** What an event-loop iteration takes, microseconds. */
const ITERATION_US = 10

/** The production KV and Cluster services of one process. Every caller is root. */
export interface Services {
  readonly budget: ResponseMemoryBudget
  /** By path. */
  readonly methods: ReadonlyMap<string, RpcMethod>
}

overwriteReleasedBuffers()

const known = new WeakMap<Member, Services>()

/** Creates the services at the first call to a process. `responseBytesMax` 0 = unlimited. */
export function servicesOf(node: SimulatedNode, member: Member, responseBytesMax = 0): Services {
  const found = known.get(member)
  if (found !== undefined) return found
  const loop: Scheduler = {
    soon: (work) => void node.defer(ITERATION_US, work),
    next: (work) => void node.defer(0, work),
    later: (delayMs, work) => node.defer(delayMs * 1000, work),
  }
  const timing = { loop, nowMs: node.nowMs }
  const budget = new ResponseMemoryBudget(responseBytesMax || undefined, undefined, timing)
  const used: Omit<ServiceContext, 'passwords' | 'tokens' | 'logins'> = {
    member,
    access: { ...OPEN_ACCESS, authenticate: () => callerAt(member, 'root') },
    clientRequests: new ClientVersionCounts(),
    requestBytesMax: member.settings.requestBytesMax,
    responseBudget: budget,
    txnOpsMax: 128,
  }
  // Only the Auth service needs the rest.
  const context = used as ServiceContext
  const all = [...kvMethods(context), rangeStreamMethod(context), ...clusterMethods(context)]
  const services = { budget, methods: new Map(all.map((method) => [method.path, method])) }
  known.set(member, services)
  return services
}
