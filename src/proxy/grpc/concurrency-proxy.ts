import { unbounded } from '../../net/grpc/typed-methods.js'
import type { RpcMethod } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import * as election from '../../wire/v3electionpb.js'
import * as lock from '../../wire/v3lockpb.js'
import { passServerStream, passUnary } from './pass-through.js'
import type { KeyNamespace } from './upstream/key-namespace.js'
import type { Upstream } from './upstream/upstream.js'

/** The Lock and Election services. Their names and keys are within the namespace. */
export function concurrencyProxyMethods(upstream: Upstream, namespace: KeyNamespace): RpcMethod[] {
  const rewrite =
    <Message>(codec: Codec<Message, NoInfer<Message>>, change: (message: Message) => Message) =>
    (encoded: Uint8Array): Uint8Array =>
      namespace.isEmpty ? encoded : codec.encode(change(codec.decode(encoded)))
  /** Members must reject an empty key, which the prefix would hide. */
  const outerKey = (key: Uint8Array): Uint8Array => (key.length === 0 ? key : namespace.outer(key))
  const outerName = <Request extends { readonly name: Uint8Array }>(request: Request): Request => ({
    ...request,
    name: namespace.outer(request.name),
  })
  const outerLeader = <Request extends election.ResignRequest>(request: Request): Request => {
    const { leader } = request
    return { ...request, leader: leader && { ...outerName(leader), key: outerKey(leader.key) } }
  }
  const ofLock = {
    request: rewrite(lock.LockRequest, outerName),
    response: rewrite(lock.LockResponse, (held) => ({ ...held, key: namespace.inner(held.key) })),
  }
  const ofCampaign = {
    request: rewrite(election.CampaignRequest, outerName),
    response: rewrite(election.CampaignResponse, ({ header, leader }) => ({
      header,
      leader: leader && {
        ...leader,
        name: namespace.inner(leader.name),
        key: namespace.inner(leader.key),
      },
    })),
  }
  const ofLeader = {
    request: rewrite(election.LeaderRequest, outerName),
    response: rewrite(election.LeaderResponse, ({ header, kv }) => ({
      header,
      kv: namespace.innerPair(kv),
    })),
  }
  return [
    unbounded(passUnary(upstream, '/v3lockpb.Lock/Lock', ofLock)),
    passUnary(upstream, '/v3lockpb.Lock/Unlock', {
      request: rewrite(lock.UnlockRequest, ({ key }) => ({ key: outerKey(key) })),
    }),
    unbounded(passUnary(upstream, '/v3electionpb.Election/Campaign', ofCampaign)),
    passUnary(upstream, '/v3electionpb.Election/Proclaim', {
      request: rewrite(election.ProclaimRequest, outerLeader),
    }),
    passUnary(upstream, '/v3electionpb.Election/Resign', {
      request: rewrite(election.ResignRequest, outerLeader),
    }),
    passUnary(upstream, '/v3electionpb.Election/Leader', ofLeader),
    unbounded(passServerStream(upstream, '/v3electionpb.Election/Observe', ofLeader)),
  ]
}
