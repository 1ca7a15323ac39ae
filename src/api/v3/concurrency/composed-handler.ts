/** Handlers and errors of the Lock and Election services, which are built on other v3 calls. */

import { errors } from '../../../base/errors.js'
import { failureOfHandler } from '../../../net/grpc/call-failures.js'
import type { MemoryChannel } from '../../../net/grpc/memory-channel.js'
import { RpcError } from '../../../net/grpc/rpc-error.js'
import { STATUS } from '../../../net/grpc/status.js'
import type { RpcFailure, UnaryCall } from '../../../ports/rpc.js'
import type { Codec } from '../../../wire/codec.js'
import { failureOf, type ServiceContext } from '../method.js'
import { DelegatedCalls } from './delegated-calls.js'
import { reserveWaiter } from './waiter-memory.js'

/** Fails the call as etcd's Lock and Election services do: with the status UNKNOWN. */
export function throwUnknown(message: string): never {
  throw new RpcError({ status: STATUS.UNKNOWN, message })
}

/** The status for an error that the work of a call threw. */
export function failureOfWork({ onError }: ServiceContext, error: unknown): RpcFailure {
  if (!(error instanceof RpcError)) {
    return failureOfHandler(error, (thrown) => onError?.(thrown))
  }
  const { status, message } = error
  // Keep the status UNAVAILABLE: only after that status, as when etcd has exited, do clients other
  // than Go's try another member.
  if (message === errors.DISK_FULL.message || message === errors.STOPPED.message)
    return { status, message }
  // Go's client retries after DEADLINE_EXCEEDED. The retried call then finds its key in the queue,
  // if the first attempt has put one.
  const isKept = status === STATUS.CANCELLED || status === STATUS.DEADLINE_EXCEEDED
  return { status: isKept ? status : STATUS.UNKNOWN, message }
}

/** Creates the handler of a unary method that is implemented by other calls. */
export function composedHandler<Request, Response>(
  context: ServiceContext,
  channel: MemoryChannel,
  codec: Codec<Request, unknown>,
  work: (calls: DelegatedCalls, request: Request) => Promise<Response>,
  kind: 'brief' | 'waits' = 'brief',
): (request: Request, call: UnaryCall<Response>, bytes: Uint8Array) => void {
  const queuedCalls = kind === 'waits' ? context.queuedCalls : undefined
  return (_request, call, bytes) => {
    if (queuedCalls?.isStopped === true) {
      call.fail(failureOf('STOPPED'))
      return
    }
    const release = kind === 'waits' ? reserveWaiter(context, call, bytes.length) : () => undefined
    if (release === undefined) return
    // The decoded request refers to bytes that are valid only until this function returns.
    const request = codec.decode(Uint8Array.from(bytes))
    const calls = new DelegatedCalls(channel, call)
    queuedCalls?.add(calls)
    work(calls, request)
      .finally(() => {
        release()
        queuedCalls?.delete(calls)
      })
      .then(
        (response) => call.reply(response),
        (error) => call.fail(failureOfWork(context, error)),
      )
  }
}
