import { nextRevision, type Revision, revision } from '../../../base/ids.js'
import type { MemoryChannel } from '../../../net/grpc/memory-channel.js'
import { unbounded } from '../../../net/grpc/typed-methods.js'
import type { RpcMethod } from '../../../ports/rpc.js'
import * as rpc from '../../../wire/rpc.js'
import * as pb from '../../../wire/v3electionpb.js'
import type { LeaderGuard } from '../leader-guard.js'
import { failureOf, type ServiceContext, serverStream, unary } from '../method.js'
import { composedHandler, failureOfWork, throwUnknown } from './composed-handler.js'
import { DelegatedCalls } from './delegated-calls.js'
import {
  dequeue,
  enqueue,
  firstOf,
  isSameKey,
  keysOf,
  type QueueKey,
  waitUntilFirst,
} from './key-queue.js'
import { reserveWaiter } from './waiter-memory.js'

const NOT_LEADER = 'election: not leader'

/** The queue key that a request's `leader` field names. */
function queueKeyOf(leader: pb.LeaderKey | undefined): QueueKey & pb.LeaderKey {
  if (leader === undefined) return throwUnknown('"leader" field must be provided')
  return { ...leader, created: leader.rev }
}

/** Updates the value of a queue key, unless the key was deleted or recreated. */
async function proclaim(
  calls: DelegatedCalls,
  queueKey: QueueKey,
  put: { readonly value: Uint8Array; readonly lease: pb.LeaderKey['lease'] },
): Promise<Partial<pb.ProclaimResponse>> {
  const requestPut = rpc.PutRequest.create({ key: queueKey.key, ...put })
  const success = [rpc.RequestOp.create({ requestPut })]
  const { succeeded, header } = await calls.txn({ compare: [isSameKey(queueKey)], success })
  return succeeded ? { header } : throwUnknown(NOT_LEADER)
}

async function campaign(
  calls: DelegatedCalls,
  { name, lease: given, value }: pb.CampaignRequest,
): Promise<Partial<pb.CampaignResponse>> {
  const lease = await calls.leaseOf(given)
  const queueKey = await enqueue(calls, name, lease, value)
  const { key, created, header } = queueKey
  // A caller that lost its key while it waited does not lead; etcd reports that it won.
  if ((await waitUntilFirst(calls, name, queueKey)) === undefined) return throwUnknown(NOT_LEADER)
  return { header, leader: { name, key, rev: created, lease } }
}

/** Yields the current leader, then every new value and every new leader. */
async function* leaders(
  calls: DelegatedCalls,
  name: Uint8Array,
): AsyncGenerator<Partial<pb.LeaderResponse>> {
  let sentRevision = 0
  for (;;) {
    const { header, kvs } = await calls.range(firstOf(name))
    const first =
      kvs[0] === undefined ? await nextLeader(calls, name, header) : { header, kv: kvs[0] }
    // The watch ended early, so read the current state again.
    if (first?.kv === undefined) continue
    // After a restarted watch, this value may have been sent already.
    if (first.kv.modRevision !== sentRevision) yield first
    sentRevision = first.kv.modRevision
    const startRevision = nextRevision(first.header?.revision ?? first.kv.modRevision)
    for await (const next of valuesOf(calls, first.kv.key, startRevision)) {
      yield next
      sentRevision = next.kv?.modRevision ?? sentRevision
    }
  }
}

/** Waits for the first candidate of an election that has no leader. */
async function nextLeader(
  calls: DelegatedCalls,
  name: Uint8Array,
  read: rpc.ResponseHeader | undefined,
): Promise<Partial<pb.LeaderResponse> | undefined> {
  const startRevision = nextRevision(read?.revision ?? revision(0))
  const watch = calls.watch({ ...keysOf(name), startRevision, filters: ['NODELETE'] })
  for await (const { header, events } of watch) {
    const kv = events[0]?.kv
    // The response may include later revisions; the next watch continues from this one.
    if (kv !== undefined && header !== undefined) {
      return { header: { ...header, revision: kv.modRevision }, kv }
    }
  }
  return undefined
}

/** Yields the leader's values until its key is deleted. */
async function* valuesOf(
  calls: DelegatedCalls,
  key: Uint8Array,
  startRevision: Revision,
): AsyncGenerator<Partial<pb.LeaderResponse>> {
  for await (const { header, events } of calls.watch({ key, startRevision })) {
    for (const { type, kv } of events) {
      if (type === 'DELETE') return
      yield { header, kv }
    }
  }
}

function observe(context: ServiceContext, guard: LeaderGuard, channel: MemoryChannel): RpcMethod {
  return serverStream<pb.LeaderRequest, Partial<pb.LeaderResponse>>(
    context,
    '/v3electionpb.Election/Observe',
    { request: pb.LeaderRequest, response: pb.LeaderResponse },
    (request, call) => {
      const releaseMemory = reserveWaiter(context, call, request.name.length)
      if (releaseMemory === undefined) return
      const calls = new DelegatedCalls(channel, call)
      const release = guard.watch(call, () => {
        call.fail(failureOf('NO_LEADER'))
        calls.cancel()
      })
      calls.onCancel(release)
      let onDrained = (): void => undefined
      call.onDrain(() => onDrained())
      calls.onCancel(() => onDrained())
      const send = async (name: Uint8Array): Promise<void> => {
        for await (const leader of leaders(calls, name)) {
          if (call.send(leader) || calls.isCancelled) continue
          await new Promise<void>((resolve) => {
            onDrained = resolve
          })
        }
      }
      send(Uint8Array.from(request.name))
        .finally(releaseMemory)
        .catch((error) => {
          release()
          call.fail(failureOfWork(context, error))
        })
    },
  )
}

/** The Election service. Candidates use `waiterChannel`, and all other calls `channel`. */
export function electionMethods(
  context: ServiceContext,
  guard: LeaderGuard,
  channel: MemoryChannel,
  waiterChannel: MemoryChannel,
): RpcMethod[] {
  return [
    unbounded(
      unary(
        context,
        '/v3electionpb.Election/Campaign',
        { request: pb.CampaignRequest, response: pb.CampaignResponse },
        composedHandler(context, waiterChannel, pb.CampaignRequest, campaign, 'waits'),
      ),
    ),
    unary(
      context,
      '/v3electionpb.Election/Proclaim',
      { request: pb.ProclaimRequest, response: pb.ProclaimResponse },
      composedHandler(context, channel, pb.ProclaimRequest, async (calls, { leader, value }) => {
        const queueKey = queueKeyOf(leader)
        return proclaim(calls, queueKey, { value, lease: await calls.leaseOf(queueKey.lease) })
      }),
    ),
    unary(
      context,
      '/v3electionpb.Election/Leader',
      { request: pb.LeaderRequest, response: pb.LeaderResponse },
      composedHandler(context, channel, pb.LeaderRequest, async (calls, { name }) => {
        const { header, kvs } = await calls.rangeOnce(firstOf(name))
        return kvs[0] === undefined ? throwUnknown('election: no leader') : { header, kv: kvs[0] }
      }),
    ),
    unbounded(observe(context, guard, channel)),
    unary(
      context,
      '/v3electionpb.Election/Resign',
      { request: pb.ResignRequest, response: pb.ResignResponse },
      composedHandler(context, channel, pb.ResignRequest, async (calls, { leader }) => {
        const { header } = await dequeue(calls, queueKeyOf(leader))
        return { header }
      }),
    ),
  ]
}
