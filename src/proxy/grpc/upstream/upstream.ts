import { isGoClient } from '../../../base/net/go-client.js'
import type { CallOptions } from '../../../client/calls.js'
import { type ClientOptions, EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { outOfMemory } from '../../../net/grpc/call-failures.js'
import type { CalledMethod } from '../../../net/grpc/client-channel.js'
import type { CallContext, GrpcStatus } from '../../../ports/rpc.js'
import type { ResponseReservation } from './large-responses.js'
import { rawMessage } from './raw-message.js'
import { WATCH_KEEPING_BYTES } from './received-events.js'

/** Client metadata that is forwarded to members: auth token, leader requirement and API version. */
const PASSED_METADATA = ['token', 'hasleader', 'client-api-version'] as const

/**
 * How long a forwarded request outlasts its caller's deadline, ms. Timers can fire early, and Go's
 * client repeats a write that gets DEADLINE_EXCEEDED while it has time left.
 */
const DEADLINE_SLACK_MS = 50

export const callFailure = (status: GrpcStatus, message: string): ClientError =>
  new ClientError({ status, message })

/**
 * The client for which a request is made; `undefined` = the proxy itself. Without `onCancel` a
 * request outlives its client: a stream's call has one listener, which the stream needs itself.
 */
export type Caller =
  | (Pick<CallContext, 'metadata' | 'deadlineMs' | 'isCancelled'> &
      Partial<Pick<CallContext, 'onCancel'>> & { readonly response?: ResponseReservation })
  | undefined

/** The client of a stream, as the caller of unary requests. */
export const callerOfStream = (call: CallContext): NonNullable<Caller> => ({
  metadata: (key) => call.metadata(key),
  deadlineMs: call.deadlineMs,
  get isCancelled() {
    return call.isCancelled
  },
})

/** The proxy itself as a caller, with a timeout. */
export const proxyCaller = (timeoutMs: number): NonNullable<Caller> => ({
  metadata: () => undefined,
  deadlineMs: performance.now() + timeoutMs,
  isCancelled: false,
})

/** Whether the caller sent an auth token. Only the members can check its permissions. */
export const isAuthenticated = (caller: Caller): boolean => caller?.metadata('token') !== undefined

/** Only the caller's auth token, for upstream streams that all calls of this user share. */
export function userOf(caller: Caller): Pick<CallOptions, 'metadata'> {
  const token = caller?.metadata('token')
  return token === undefined ? {} : { metadata: { token } }
}

/** The caller's metadata and deadline. The request is cancelled when the caller cancels. */
export function optionsOf(caller: Caller): CallOptions {
  const metadata: Record<string, string> = {}
  for (const key of PASSED_METADATA) {
    const value = caller?.metadata(key)
    if (value !== undefined) metadata[key] = value
  }
  // Pass on the user agent, because members choose some statuses so that Go's client retries.
  if (caller !== undefined && isGoClient(caller))
    metadata['user-agent'] = caller.metadata('user-agent') ?? ''
  const ending = new AbortController()
  caller?.onCancel?.(() => ending.abort())
  const deadlineMs = caller?.deadlineMs ?? Number.POSITIVE_INFINITY
  const options = { metadata, signal: ending.signal }
  if (deadlineMs === Number.POSITIVE_INFINITY) return options
  return { ...options, timeoutMs: deadlineMs + DEADLINE_SLACK_MS - performance.now() }
}

export const rawMethod = (path: string): CalledMethod<Uint8Array, Uint8Array> => ({
  path,
  request: rawMessage,
  response: rawMessage,
})

/** The proxy's client of the cluster: calls methods by path, with messages as bytes. */
export class Upstream {
  readonly client: EtcdClient
  #unaryCount = 0

  /** Throws if an endpoint is malformed. */
  constructor(options: ClientOptions) {
    // Each token has its own watch stream.
    this.client = new EtcdClient(options, {
      sharesWatchWindow: true,
      watchMethod: WATCH_KEEPING_BYTES,
    })
  }

  /** Whether a call of `unary` is in flight. */
  get hasUnaryCalls(): boolean {
    return this.#unaryCount > 0
  }

  /** Resolves to the encoded response. Rejects with a ClientError; is cancelled with its caller. */
  async unary(path: string, request: Uint8Array, caller: Caller): Promise<Uint8Array> {
    this.#unaryCount++
    try {
      return await this.client.call(rawMethod(path), request, optionsOf(caller))
    } finally {
      this.#unaryCount--
    }
  }

  /**
   * Like `unary`, for a request that changes nothing. Only the response tells its length, so one
   * that does not fit is cancelled, and requested again once its memory is reserved.
   */
  async read(path: string, request: Uint8Array, caller: Caller): Promise<Uint8Array> {
    const reservation = caller?.response
    if (reservation === undefined) return this.unary(path, request, caller)
    let neededBytes = 0
    const onResponseLength = (bytes: number): void => {
      if (reservation.admit(bytes)) return
      neededBytes = bytes
      throw new ClientError(outOfMemory('responses'))
    }
    const method = { ...rawMethod(path), onResponseLength }
    try {
      return await this.client.call(method, request, optionsOf(caller))
    } catch (error) {
      if (neededBytes === 0) throw error
    }
    await reservation.wait(neededBytes)
    return this.client.call(method, request, optionsOf(caller))
  }
}
