import type { RpcFailure, RpcMethod, RpcObserver } from '../../ports/rpc.js'
import type { Codec } from '../../wire/codec.js'
import type { CallHost } from './call-host.js'
import type { CallMemory } from './call-memory.js'
import type { CalledMethod, ClientChannel, ClientStream } from './client-channel.js'
import { DeadlineWheel } from './deadline-wheel.js'
import { DEFAULT_GRPC_LIMITS, type GrpcLimits } from './limits.js'
import { MemoryCall, type MemoryCallOptions, type ResponseReceiver } from './memory-call.js'
import { MethodTable } from './request-headers.js'
import { RpcError } from './rpc-error.js'
import { STATUS } from './status.js'

export type { CalledMethod, ClientStream as MemoryStream } from './client-channel.js'

interface MemoryChannelOptions {
  readonly methods: readonly RpcMethod[]
  readonly observer?: RpcObserver
  readonly limits?: Partial<Pick<GrpcLimits, 'sendQueueBytesMax'>>
  /** Default: no memory budget. */
  readonly memory?: CallMemory | undefined
  /** A handler threw, and its call failed with INTERNAL. */
  readonly onError?: (error: unknown) => void
  /** The clock of `deadlineMs`. Default `performance.now`. */
  readonly nowMs?: () => number
}

/**
 * Calls gRPC methods in-process, without a socket. Messages are encoded and decoded as on a
 * network, so caller and handler share no message objects.
 */
export class MemoryChannel implements ClientChannel {
  readonly #methods: MethodTable
  readonly #host: CallHost
  readonly #open = new Set<MemoryCall>()

  constructor(options: MemoryChannelOptions) {
    const nowMs = options.nowMs ?? (() => performance.now())
    this.#methods = new MethodTable(options.methods)
    this.#host = {
      limits: { ...DEFAULT_GRPC_LIMITS, ...options.limits },
      memory: options.memory,
      observer: options.observer,
      deadlines: new DeadlineWheel(nowMs),
      nowMs,
      onError: options.onError ?? (() => undefined),
    }
  }

  /** One request, one response; rejects with an RpcError. */
  async unary<Request, Response>(
    called: CalledMethod<Request, Response>,
    request: Request,
    options: MemoryCallOptions = {},
  ): Promise<Response> {
    const call = this.#track(this.#begin(called.path, options))
    call.write(called.request.encode(request))
    const response = await call.read()
    if (response !== undefined) return called.response.decode(response)
    throw new RpcError({ status: STATUS.INTERNAL, message: 'the call ended without a response' })
  }

  /**
   * A call with one request and one response, without promises, for hot paths. Exactly one callback
   * of `receiver` runs.
   */
  unaryWithCallbacks(
    path: string,
    request: Uint8Array,
    options: MemoryCallOptions,
    receiver: ResponseReceiver,
  ): void {
    const call = this.#begin(path, options)
    call.readWith(receiver)
    call.writeOnly(request)
  }

  /** A client-streaming, server-streaming or bidirectional call. */
  stream<Request, Response>(
    called: CalledMethod<Request, Response>,
    options: MemoryCallOptions = {},
  ): ClientStream<Request, Response> {
    const call = this.#track(this.#begin(called.path, options))
    return {
      send: (request) => call.write(called.request.encode(request)),
      end: () => call.write(undefined),
      responses: responsesOf(call, called.response),
      cancel: () => call.cancel(),
    }
  }

  /** The calls of `unary` and `stream` that are in flight. */
  get openCalls(): readonly Pick<MemoryCall, 'isFinished' | 'isUnbounded'>[] {
    return [...this.#open]
  }

  /** Fails the calls of `unary` and `stream` that are in flight. */
  failAll(failure: RpcFailure): void {
    for (const call of this.#open) call.cancel(failure)
  }

  #track(call: MemoryCall): MemoryCall {
    if (call.isFinished) return call
    this.#open.add(call)
    call.onFinished = () => this.#open.delete(call)
    return call
  }

  #begin(path: string, options: MemoryCallOptions): MemoryCall {
    const method = this.#methods.find(path)
    if (typeof method === 'string') {
      throw new RpcError({ status: STATUS.UNIMPLEMENTED, message: method })
    }
    const call = new MemoryCall(this.#host, method, options)
    call.start()
    return call
  }
}

async function* responsesOf<Response>(
  call: MemoryCall,
  codec: Pick<Codec<Response, never>, 'decode'>,
): AsyncGenerator<Response, void, void> {
  try {
    for (;;) {
      // A variable of the generator would retain the bytes until the next response arrives.
      const next = await call.read().then((bytes) => bytes && { response: codec.decode(bytes) })
      if (next === undefined) return
      yield next.response
    }
  } finally {
    call.cancel()
  }
}
