/**
 * These functions erase the message types of a method for the server's method table. That is safe,
 * because a handler only exchanges messages with the codecs of its own method.
 */
import type {
  ClientStreamMethod,
  RpcMethod,
  ServerStreamMethod,
  UnaryMethod,
} from '../../ports/rpc.js'

export const unaryMethod = <Request, Response>(
  method: Omit<UnaryMethod<Request, Response>, 'kind'>,
): RpcMethod => ({ ...method, kind: 'unary' }) as unknown as RpcMethod

export const serverStreamMethod = <Request, Response>(
  method: Omit<ServerStreamMethod<Request, Response>, 'kind'>,
): RpcMethod => ({ ...method, kind: 'server-stream' }) as unknown as RpcMethod

export const bidiStreamMethod = <Request, Response>(
  method: Omit<ClientStreamMethod<Request, Response>, 'kind'>,
): RpcMethod => ({ ...method, kind: 'bidi-stream' }) as unknown as RpcMethod

/** Declares that the calls of a method can wait forever: see `RpcMethod.isUnbounded`. */
export const unbounded = (method: RpcMethod): RpcMethod => ({ ...method, isUnbounded: true })
