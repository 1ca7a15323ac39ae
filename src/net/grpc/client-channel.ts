/** The client's view of a gRPC transport, over the network or in-process. Types only. */
import type { Codec } from '../../wire/codec.js'

/** A method as the client sees it: its path, request encoder and response decoder. */
export interface CalledMethod<Request, Response> {
  /** `/package.Service/Method`. */
  readonly path: string
  readonly request: Pick<Codec<unknown, Request>, 'encode'>
  readonly response: Pick<Codec<Response, never>, 'decode'>
}

/** A streaming call: a stream of responses, and of requests if the method accepts several. */
export interface ClientStream<Request, Response> {
  /**
   * Resolves once the server can accept more, or the call has finished. Await it to respect
   * backpressure.
   */
  send(request: Request): Promise<void>
  /** Half-closes the call: no more requests. */
  end(): Promise<void>
  /** Completes with the call, and throws if the call failed. Leaving the loop cancels the call. */
  readonly responses: AsyncGenerator<Response, void, void>
  cancel(): void
}

/** Per-call options. */
export interface ClientCallOptions {
  /** Lower-case names. */
  readonly metadata?: Readonly<Record<string, string>>
  /** Timeout of the call. Default: none. */
  readonly timeoutMs?: number
  /** Cancels the call. */
  readonly signal?: AbortSignal
  /** Called before each attempt to send a unary request, if the channel can tell. */
  readonly onSent?: () => void
}

/** Per-call options, with those for a channel that can detect a server that stops responding. */
export interface ChannelCallOptions extends ClientCallOptions {
  /** Whether a unary request may then be sent again to another server. */
  readonly isIdempotent?: boolean
  /**
   * Called if the server of a stream stops responding, with whether another server is available. It
   * may be called repeatedly.
   */
  readonly onSilent?: (hasAlternative: boolean) => void
}

/** Makes gRPC calls. Errors have the `status` and `message` of an RpcFailure. */
export interface ClientChannel {
  /** One request, one response. */
  unary<Request, Response>(
    called: CalledMethod<Request, Response>,
    request: Request,
    options?: ChannelCallOptions,
  ): Promise<Response>
  stream<Request, Response>(
    called: CalledMethod<Request, Response>,
    options?: ChannelCallOptions,
  ): ClientStream<Request, Response>
}
