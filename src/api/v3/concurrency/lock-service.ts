import type { MemoryChannel } from '../../../net/grpc/memory-channel.js'
import { unbounded } from '../../../net/grpc/typed-methods.js'
import type { RpcMethod } from '../../../ports/rpc.js'
import * as pb from '../../../wire/v3lockpb.js'
import { type ServiceContext, unary } from '../method.js'
import { composedHandler, throwUnknown } from './composed-handler.js'
import type { DelegatedCalls } from './delegated-calls.js'
import { enqueue, waitUntilFirst } from './key-queue.js'

async function lock(
  calls: DelegatedCalls,
  { name, lease }: pb.LockRequest,
): Promise<Partial<pb.LockResponse>> {
  const queueKey = await enqueue(calls, name, await calls.leaseOf(lease))
  const acquired = await waitUntilFirst(calls, name, queueKey)
  if (acquired === undefined) return throwUnknown('mutex: session is expired')
  return { header: acquired.header, key: queueKey.key }
}

/** The Lock service. */
export function lockMethods(context: ServiceContext, channel: MemoryChannel): RpcMethod[] {
  return [
    unbounded(
      unary(
        context,
        '/v3lockpb.Lock/Lock',
        { request: pb.LockRequest, response: pb.LockResponse },
        composedHandler(context, channel, pb.LockRequest, lock, 'waits'),
      ),
    ),
    unary(
      context,
      '/v3lockpb.Lock/Unlock',
      { request: pb.UnlockRequest, response: pb.UnlockResponse },
      composedHandler(context, channel, pb.UnlockRequest, async (calls, { key }) => {
        const { header } = await calls.delete(key)
        return { header }
      }),
    ),
  ]
}
