import { errors } from '../../base/errors.js'
import type { EtcdClient } from '../../client/client.js'
import { ClientError } from '../../client/client-error.js'
import { bidiStreamMethod, unaryMethod } from '../../net/grpc/typed-methods.js'
import type { GrpcStatus, RpcFailure, RpcMethod, StreamCall } from '../../ports/rpc.js'
import type { Codec, Encodable } from '../../wire/codec.js'
import * as rpc from '../../wire/rpc.js'
import type { KeyNamespace } from './upstream/key-namespace.js'
import type { LeaderWatch } from './upstream/leader-watch.js'
import { rawMessage } from './upstream/raw-message.js'
import { type Upstream, userOf } from './upstream/upstream.js'

const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive'
const TIME_TO_LIVE = '/etcdserverpb.Lease/LeaseTimeToLive'
/** Maximum keep-alives in flight per client stream. */
const IN_FLIGHT_MAX = 65_536

type KeepAliveCall = StreamCall<Encodable<typeof rpc.LeaseKeepAliveResponse>>

interface LeaseProxyOptions {
  readonly upstream: Upstream
  readonly namespace: KeyNamespace
  readonly leader: LeaderWatch
}

function keepAliveMethod({ upstream, leader }: LeaseProxyOptions): RpcMethod {
  return bidiStreamMethod<rpc.LeaseKeepAliveRequest, Encodable<typeof rpc.LeaseKeepAliveResponse>>({
    path: KEEP_ALIVE,
    request: rpc.LeaseKeepAliveRequest as Codec<rpc.LeaseKeepAliveRequest, never>,
    response: rpc.LeaseKeepAliveResponse as unknown as Codec<
      never,
      Encodable<typeof rpc.LeaseKeepAliveResponse>
    >,
    handle: (call) => keepAliveSession(call, upstream.client, leader),
  })
}

/**
 * Renews each requested lease. Concurrent requests of one user for one lease share one upstream
 * request.
 */
function keepAliveSession(call: KeepAliveCall, client: EtcdClient, leader: LeaderWatch) {
  const ending = new AbortController()
  const options = { ...userOf(call), signal: ending.signal }
  let inFlight = 0
  let hasEnded = false
  const unguard = leader.guard(call, () => {
    const { grpc, message } = errors.NO_LEADER
    fail({ status: grpc as GrpcStatus, message })
  })
  const release = (): void => {
    unguard()
    ending.abort()
  }
  const fail = (failure: RpcFailure): void => {
    if (ending.signal.aborted) return
    release()
    call.fail(failure)
  }
  const endWhenDone = (): void => {
    if (!hasEnded || inFlight > 0 || ending.signal.aborted) return
    release()
    call.end()
  }
  call.onCancel(release)
  return {
    onRequest: ({ ID }: rpc.LeaseKeepAliveRequest): void => {
      if (inFlight >= IN_FLIGHT_MAX) {
        fail({ status: 8, message: 'too many keep-alives are waiting' })
        return
      }
      inFlight += 1
      client.keepAliveOnce(ID, options).then((response) => {
        inFlight -= 1
        if (!ending.signal.aborted) call.send(response)
        endWhenDone()
      }, fail)
    },
    onRequestsEnd: (): void => {
      hasEnded = true
      endWhenDone()
    },
  }
}

/** Returns only the keys in the client's namespace. */
function timeToLiveMethod({ upstream, namespace }: LeaseProxyOptions): RpcMethod {
  return unaryMethod<Uint8Array, Uint8Array>({
    path: TIME_TO_LIVE,
    request: rawMessage,
    response: rawMessage,
    handle: (request, call) => {
      upstream.unary(TIME_TO_LIVE, Uint8Array.from(request), call).then(
        (encoded) => call.reply(namespace.isEmpty ? encoded : withInnerKeys(encoded, namespace)),
        (error) => call.fail(ClientError.from(error)),
      )
    },
  })
}

function withInnerKeys(encoded: Uint8Array, namespace: KeyNamespace): Uint8Array {
  const response = rpc.LeaseTimeToLiveResponse.decode(encoded)
  const keys = response.keys.filter((key) => namespace.isInside(key))
  return rpc.LeaseTimeToLiveResponse.encode({
    ...response,
    keys: keys.map((key) => namespace.inner(key)),
  })
}

/** The methods of the Lease service that the proxy implements itself or rewrites. */
export function leaseProxyMethods(options: LeaseProxyOptions): RpcMethod[] {
  return [keepAliveMethod(options), timeToLiveMethod(options)]
}
