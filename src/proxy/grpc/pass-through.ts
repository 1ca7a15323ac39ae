import { errors } from '../../base/errors.js'
import { ClientError } from '../../client/client-error.js'
import { STATUS } from '../../net/grpc/status.js'
import { serverStreamMethod, unaryMethod } from '../../net/grpc/typed-methods.js'
import type { RpcMethod, StreamCall } from '../../ports/rpc.js'
import * as rpc from '../../wire/rpc.js'
import type { KeyNamespace } from './upstream/key-namespace.js'
import { rawMessage } from './upstream/raw-message.js'
import {
  type Caller,
  callFailure,
  optionsOf,
  rawMethod,
  type Upstream,
} from './upstream/upstream.js'

const UNARY: readonly string[] = [
  ...['LeaseGrant', 'LeaseRevoke', 'LeaseLeases'].map((name) => `/etcdserverpb.Lease/${name}`),
  ...['MemberAdd', 'MemberRemove', 'MemberUpdate'].map((name) => `/etcdserverpb.Cluster/${name}`),
  ...['Alarm', 'Status', 'Defragment', 'Hash', 'HashKV', 'MoveLeader', 'Downgrade'].map(
    (name) => `/etcdserverpb.Maintenance/${name}`,
  ),
  ...[
    'AuthDisable',
    'AuthStatus',
    'Authenticate',
    'UserAdd',
    'UserGet',
    'UserList',
    'UserDelete',
    'UserChangePassword',
    'UserGrantRole',
    'UserRevokeRole',
    'RoleAdd',
    'RoleGet',
    'RoleList',
    'RoleDelete',
    'RoleGrantPermission',
    'RoleRevokePermission',
  ].map((name) => `/etcdserverpb.Auth/${name}`),
]

/** Transforms the encoded request and responses of a forwarded call. Default: no change. */
export interface Rewriting {
  readonly request?: (encoded: Uint8Array) => Uint8Array
  readonly response?: (encoded: Uint8Array) => Uint8Array
}

const unchanged = (encoded: Uint8Array): Uint8Array => encoded

/**
 * Forwards a unary method to the members and passes on their errors, including "unknown method".
 */
export function passUnary(
  upstream: Upstream,
  path: string,
  { request: outer = unchanged, response: inner = unchanged }: Rewriting = {},
): RpcMethod {
  const forward = async (request: Uint8Array, call: Caller): Promise<Uint8Array> =>
    inner(await upstream.unary(path, outer(request), call))
  return unaryMethod<Uint8Array, Uint8Array>({
    path,
    request: rawMessage,
    response: rawMessage,
    handle: (request, call) => {
      forward(Uint8Array.from(request), call).then(
        (response) => call.reply(response),
        (error) => call.fail(ClientError.from(error)),
      )
    },
  })
}

/** Forwards RangeStream to the members, without caching. */
export function passRangeStream(upstream: Upstream, namespace: KeyNamespace): RpcMethod {
  const { RangeRequest, RangeStreamResponse } = rpc
  return passServerStream(upstream, '/etcdserverpb.KV/RangeStream', {
    request: (encoded) => {
      // This project's client recognizes this proxy by this error, even if the members lack
      // RangeStream.
      if (encoded.length === 0) throw callFailure(STATUS.INVALID_ARGUMENT, errors.EMPTY_KEY.message)
      if (namespace.isEmpty) return encoded
      const request = RangeRequest.decode(encoded)
      // Members must reject an empty key, which the prefix would hide.
      return request.key.length === 0 ? encoded : RangeRequest.encode(namespace.outerRange(request))
    },
    response: (encoded) => {
      if (namespace.isEmpty) return encoded
      const { rangeResponse } = RangeStreamResponse.decode(encoded)
      const inner = rangeResponse && namespace.innerRange(rangeResponse)
      return RangeStreamResponse.encode({ rangeResponse: inner })
    },
  })
}

/** Forwards a method with one request and a stream of responses. */
export function passServerStream(
  { client }: Upstream,
  path: string,
  { request: outer = unchanged, response: inner = unchanged }: Rewriting = {},
): RpcMethod {
  const forward = async (encoded: Uint8Array, call: StreamCall<Uint8Array>): Promise<void> => {
    const request = outer(encoded)
    let onDrain = (): void => undefined
    call.onDrain(() => onDrain())
    const stream = client.stream(rawMethod(path), optionsOf(call))
    // If the request cannot be sent, the responses end with the reason.
    void stream.send(request).then(() => stream.end(), ClientError.from)
    for await (const message of stream.responses) {
      if (call.send(inner(message))) continue
      // Backpressure: stop reading from the member until the client has caught up.
      await new Promise<void>((resolve) => {
        onDrain = resolve
      })
    }
  }
  return serverStreamMethod<Uint8Array, Uint8Array>({
    path,
    request: rawMessage,
    response: rawMessage,
    handle: (request, call) => {
      forward(Uint8Array.from(request), call).then(
        () => call.end(),
        (error) => call.fail(ClientError.from(error)),
      )
    },
  })
}

/** All methods that are forwarded unchanged. */
export function passThroughMethods(upstream: Upstream, onAuthEnabled: () => void): RpcMethod[] {
  const onEnabled = (response: Uint8Array): Uint8Array => {
    onAuthEnabled()
    return response
  }
  return [
    passUnary(upstream, '/etcdserverpb.Auth/AuthEnable', { response: onEnabled }),
    ...UNARY.map((path) => passUnary(upstream, path)),
    passServerStream(upstream, '/etcdserverpb.Maintenance/Snapshot'),
  ]
}
