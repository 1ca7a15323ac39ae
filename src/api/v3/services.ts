import { MemoryChannel } from '../../net/grpc/memory-channel.js'
import type { RpcMethod } from '../../ports/rpc.js'
import { authMethods } from './auth/auth-service.js'
import { guardV2Data } from './auth/v2-root.js'
import { ClientVersionCounts } from './client-version-counts.js'
import { clusterMethods } from './cluster/cluster-service.js'
import { electionMethods } from './concurrency/election-service.js'
import { lockMethods } from './concurrency/lock-service.js'
import { kvMethods } from './kv/kv-service.js'
import { rangeStreamMethod } from './kv/range-stream.js'
import type { LeaderGuard } from './leader-guard.js'
import { leaseMethods } from './lease/lease-service.js'
import { maintenanceMethods } from './maintenance/maintenance-service.js'
import type { ServiceContext } from './method.js'
import { watchMethods } from './watch/watch-service.js'

/** All methods of the v3 API. Every transport reaches the member through this table. */
export function serviceMethods(context: ServiceContext, guard: LeaderGuard): readonly RpcMethod[] {
  const channel = internalChannel(context, guard)
  // Waiters bypass the full-disk gate. A follower with a full disk could not remove the key of a
  // waiter that it had failed, and that key would block the queue.
  const waiterChannel = internalChannel({ ...context, fullDiskGate: undefined }, guard)
  return [
    ...kvMethods(context),
    rangeStreamMethod(context),
    ...watchMethods(context, guard),
    ...leaseMethods(context),
    ...clusterMethods(context),
    ...maintenanceMethods(context),
    ...authMethods(context),
    ...lockMethods(context, waiterChannel),
    ...electionMethods(context, guard, channel, waiterChannel),
  ].map((method) => guardV2Data(context, method))
}

/**
 * The channel for the internal calls of Lock and Election, which do not count as client requests.
 */
function internalChannel(context: ServiceContext, guard: LeaderGuard): MemoryChannel {
  const internal = { ...context, clientRequests: new ClientVersionCounts() }
  const methods = [
    ...kvMethods(internal),
    ...watchMethods(internal, guard),
    ...leaseMethods(internal),
  ]
  return new MemoryChannel({ methods, onError: (error) => context.onError?.(error) })
}
