import { invariant } from '../../../base/invariant.js'
import type {
  CallContext,
  RequestListener,
  RpcMethod,
  StreamCall,
  UnaryCall,
} from '../../../ports/rpc.js'
import { CapturedCall, type CapturedCallInit } from '../../../wire/capturepb.js'
import { type CallEnded, observedCall } from '../observed-call.js'
import type { ServedMember } from '../served-member.js'
import { redactedRequest } from './redacted-request.js'

type Listener = (call: CapturedCall) => void
type Settable<Method> = { -readonly [Name in keyof Method]: Method[Name] }

/** Connections that get their own number. Further ones share the last number. */
const CLIENTS_MAX = 100_000

interface CaptureTapOptions {
  readonly member: Pick<ServedMember, 'currentRevision'>
  readonly nowMs: () => number
}

/**
 * Lets listeners observe the calls of a method table. Without listeners the table holds the
 * original handlers, so the tap costs nothing.
 */
export class CaptureTap {
  readonly #options: CaptureTapOptions
  readonly #listeners = new Set<Listener>()
  readonly #clients = new Map<string, number>()
  #originals: readonly RpcMethod[] = []
  #methods: readonly Settable<RpcMethod>[] = []
  #streams = 0
  #beganMs = 0

  constructor(options: CaptureTapOptions) {
    this.#options = options
  }

  /** Returns the method table to serve instead of `methods`. */
  wrap(methods: readonly RpcMethod[]): readonly RpcMethod[] {
    invariant(this.#originals.length === 0, 'a tap wraps one method table')
    this.#originals = methods
    this.#methods = methods.map((method) => ({ ...method }))
    return this.#methods
  }

  get listenerCount(): number {
    return this.#listeners.size
  }

  /** Reports the calls that start from now on. Returns a function that unsubscribes. */
  listen(listener: Listener): () => void {
    if (this.#listeners.size === 0) {
      this.#beganMs = this.#options.nowMs()
      this.#setHandlers((method) => this.#tapped(method))
    }
    this.#listeners.add(listener)
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return
      this.#setHandlers((method) => method)
      this.#clients.clear()
    }
  }

  #setHandlers(handlerOf: (method: RpcMethod) => Pick<RpcMethod, 'handle'>): void {
    this.#originals.forEach((original, at) => {
      const method = this.#methods[at]
      invariant(method?.path === original.path, 'both method tables have the same order')
      method.handle = handlerOf(original).handle
    })
  }

  #report(init: CapturedCallInit): void {
    const call = CapturedCall.create(init)
    for (const listener of this.#listeners) listener(call)
  }

  /** The fields that are known when a request arrives. */
  #startFields(method: RpcMethod, call: CallContext, request: unknown): CapturedCallInit {
    return {
      atMicros: this.#microsSince(this.#beganMs),
      method: method.path,
      client: this.#clientOf(call),
      request: redactedRequest(method, request),
      requestBytes: method.request.encode(request).length,
      revision: this.#options.member.currentRevision,
    }
  }

  #microsSince(sinceMs: number): number {
    return Math.max(0, Math.round((this.#options.nowMs() - sinceMs) * 1000))
  }

  #clientOf({ remoteAddress }: CallContext): number {
    const known = this.#clients.get(remoteAddress)
    if (known !== undefined) return known
    const number = Math.min(this.#clients.size + 1, CLIENTS_MAX)
    if (number < CLIENTS_MAX) this.#clients.set(remoteAddress, number)
    return number
  }

  /** Reports a call with one request once it has ended. */
  #observeSingle(method: RpcMethod, call: CallContext, request: unknown): CallEnded {
    const begun = this.#startFields(method, call, request)
    const startedMs = this.#options.nowMs()
    let isEnded = false
    return (failure, response) => {
      if (isEnded) return
      isEnded = true
      const { succeeded, ID: lease } = { ...(response as { succeeded?: boolean; ID?: unknown }) }
      this.#report({
        ...begun,
        tookMicros: this.#microsSince(startedMs),
        status: failure?.status ?? 0,
        succeeded: succeeded === true,
        ...(typeof lease === 'bigint' ? { lease: lease as CapturedCall['lease'] } : {}),
      })
    }
  }

  /** Reports each request of a stream as it arrives, and then the end of the stream. */
  #observeStream(
    method: RpcMethod,
    call: StreamCall<unknown>,
    open: (call: StreamCall<unknown>) => RequestListener<unknown>,
  ): RequestListener<unknown> {
    this.#streams += 1
    const stream = this.#streams
    const client = this.#clientOf(call)
    let isEnded = false
    const ended: CallEnded = (failure) => {
      if (isEnded) return
      isEnded = true
      const atMicros = this.#microsSince(this.#beganMs)
      const status = failure?.status ?? 0
      this.#report({ atMicros, method: method.path, client, stream, status, ended: true })
    }
    const listener = open(observedCall(call, ended))
    return {
      onRequest: (request) => {
        if (this.#listeners.size > 0)
          this.#report({ ...this.#startFields(method, call, request), stream })
        listener.onRequest(request)
      },
      onRequestsEnd: () => listener.onRequestsEnd(),
    }
  }

  #tapped(method: RpcMethod): Pick<RpcMethod, 'handle'> {
    switch (method.kind) {
      case 'unary':
        return {
          handle: (request: unknown, call: UnaryCall<unknown>, bytes: Uint8Array) =>
            method.handle(
              request,
              observedCall(call, this.#observeSingle(method, call, request)),
              bytes,
            ),
        }
      case 'server-stream':
        return {
          handle: (request: unknown, call: StreamCall<unknown>) =>
            method.handle(request, observedCall(call, this.#observeSingle(method, call, request))),
        }
      default:
        return {
          handle: (call: StreamCall<unknown>) =>
            this.#observeStream(method, call, (observed) => method.handle(observed)),
        } as Pick<RpcMethod, 'handle'>
    }
  }
}
