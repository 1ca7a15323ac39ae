/**
 * Interface between the services and the gRPC server: the method table and the calls that handlers
 * receive. Handlers know nothing of HTTP/2, and the server knows nothing of etcd. Types only.
 */
import type { Part } from '../base/bytes/buffer-pool.js'
import type { ErrorCode } from '../base/errors.js'
import type { Codec } from '../wire/codec.js'

/** gRPC status codes by number (grpc.io/docs/guides/status-codes). */
export type GrpcStatus = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15 | 16

/** The status of a failed call. `message` is sent percent-encoded as `grpc-message`. */
export interface RpcFailure {
  readonly status: GrpcStatus
  readonly message: string
}

/** The client's identity as verified in the TLS handshake. */
export interface PeerCertificate {
  /** Subject common name; '' when there is none. */
  readonly commonName: string
}

/** A watch stream with its current number of watchers, or a lease keep-alive stream. */
export type OpenStream = { readonly watcherCount: number } | 'keep-alive'

/** What a handler contributes to the statistics of a call's client. */
export interface CallAttribution {
  /** Names the authenticated user, '' if there is none, and says whether the call writes. */
  identify(user: string, isWrite: boolean): void
  /** Counts the call as this stream until it ends. Call it at most once. */
  addStream(stream: OpenStream): void
  /** Whether an operator has throttled any client. */
  readonly hasThrottles: boolean
  /** Whether a throttle applies to this client's host, or to its identified user. */
  readonly isThrottled: boolean
}

/** Information about a call, available to every handler. Metadata is decoded on first use. */
export interface CallContext {
  /**
   * First value of a request metadata key (lower-case), or undefined. `-bin` values as latin1 of
   * the bytes.
   */
  metadata(key: string): string | undefined
  /** `host:port` of the client, or the path of a unix socket. */
  readonly remoteAddress: string
  /** Present only on a verified client certificate. */
  readonly peerCertificate: PeerCertificate | undefined
  /** Undefined for a call from within the process. */
  readonly meter?: CallAttribution | undefined
  /** The client's deadline on the monotonic clock, in ms; Infinity if it set none. */
  readonly deadlineMs: number
  /**
   * True once the client cancelled, its deadline passed or its connection closed. A response is
   * then discarded.
   */
  readonly isCancelled: boolean
  /**
   * True if the call is made for a client that has left, but must still get a response. A write
   * that has not been proposed yet fails with CANCELED.
   */
  readonly isAbandoned?: boolean | undefined
  /**
   * Runs once, when `isCancelled` becomes true before the call was finished; replaces an earlier
   * listener.
   */
  onCancel(listener: () => void): void
  /** Waits for the client's throttle, with a request of `bytes`. A finished call skips `done`. */
  waitForThrottle?(bytes: number, done: (failure: ErrorCode | undefined) => void): void
}

/**
 * A call with one request and one response. Exactly one of `reply` and `fail` is called, at any
 * later time.
 */
export interface UnaryCall<Response> extends CallContext {
  /** Encodes and sends the response, with status 0. Ignored once cancelled. */
  reply(response: Response): void
  /** Ends the call with a status other than 0. Ignored once cancelled. */
  fail(failure: RpcFailure): void
}

/** A call with a stream of responses and, depending on the method, a stream of requests. */
export interface StreamCall<Response> extends CallContext {
  /**
   * Queues one response. Returns false while the queue exceeds the send limit; the handler should
   * then pause until `onDrain`. Ignored once cancelled or ended.
   */
  send(response: Response): boolean
  /**
   * Like `send`, for a response that is already encoded. The parts together form one message, so
   * that bytes shared by many calls are encoded once. The parts must not change afterwards, and
   * the call becomes the owner of the pooled ones.
   */
  sendEncoded(parts: readonly Part[]): boolean
  /** Whether `sendEncoded` queues large parts without copying them. */
  readonly isZeroCopy?: boolean
  /** Bytes queued and not yet given to the socket. */
  readonly queuedBytes: number
  /**
   * Runs each time the queue has emptied after `send` returned false; replaces an earlier listener.
   */
  onDrain(listener: () => void): void
  /**
   * Backpressure for a handler that queues requests: while paused, the client gets no flow-control
   * window. Requests within its remaining window still arrive. Only HTTP/2 calls can be paused.
   */
  setRequestsPaused?(isPaused: boolean): void
  /** Ends the call with status 0. Responses queued before are still sent. */
  end(): void
  /** Ends the call with another status, after the responses queued before. */
  fail(failure: RpcFailure): void
}

/** Receives the requests of a client stream, one at a time and in order. */
export interface RequestListener<Request> {
  onRequest(request: Request): void
  /** The client half-closed: no more requests. */
  onRequestsEnd(): void
}

/** A response that is produced in chunks as the client reads it, so it is never all in memory. */
export interface ChunkedResponse {
  /** Bytes of its encoding. */
  readonly length: number
  /**
   * Produces the next parts of the encoding; an empty array marks the end. They end between two
   * fields, possibly of a nested message. `done` is never called synchronously. One call at a time.
   * The caller becomes the owner of the pooled parts.
   */
  next(done: (parts: readonly Part[] | RpcFailure) => void): void
  /** Stops producing the response. Safe to call more than once. */
  close(): void
}

interface MethodTraits {
  /**
   * Whether a call can wait forever although its client has sent everything, as a watch or a lock
   * does. A graceful shutdown ends such calls, and those whose request stream is still open, such
   * as keep-alives. It waits for all others.
   */
  readonly isUnbounded?: boolean | undefined
}

export interface UnaryMethod<Request, Response> extends MethodTraits {
  readonly kind: 'unary'
  /** `/package.Service/Method`. */
  readonly path: string
  readonly request: Codec<Request, unknown>
  readonly response: Codec<unknown, Response>
  /**
   * Encodes a large response in parts, which are sent without copying and must not change. Returns
   * undefined for a small response.
   */
  readonly inParts?: ((response: Response) => readonly Part[] | undefined) | undefined
  /** Returns the response as a ChunkedResponse, if it is one. The caller must close it. */
  readonly inChunks?: ((response: Response) => ChunkedResponse | undefined) | undefined
  /**
   * The encoding to use instead of the client's `bytes`, which decoded to `request`. If it is
   * another array, the handler receives it, and the request that it decodes to.
   */
  canonicalize?(request: Request, bytes: Uint8Array): Uint8Array
  /**
   * `bytes` is the encoded request. Like every bytes field in `request`, it is a view that is valid
   * only until the handler returns. If the handler throws, the call fails with INTERNAL; an
   * InvariantViolation makes the process exit.
   */
  handle(request: Request, call: UnaryCall<Response>, bytes: Uint8Array): void
}

/** One request, many responses. */
export interface ServerStreamMethod<Request, Response> extends MethodTraits {
  readonly kind: 'server-stream'
  readonly path: string
  readonly request: Codec<Request, unknown>
  readonly response: Codec<unknown, Response>
  handle(request: Request, call: StreamCall<Response>): void
}

/** Many requests; one or many responses. */
export interface ClientStreamMethod<Request, Response> extends MethodTraits {
  readonly kind: 'client-stream' | 'bidi-stream'
  readonly path: string
  readonly request: Codec<Request, unknown>
  readonly response: Codec<unknown, Response>
  handle(call: StreamCall<Response>): RequestListener<Request>
}

/** A method in the server's table. Only the method itself knows its message types. */
export type RpcMethod =
  | UnaryMethod<unknown, unknown>
  | ServerStreamMethod<unknown, unknown>
  | ClientStreamMethod<unknown, unknown>

/**
 * Where a request came from and, if known, whether and how long its client is waiting. The member
 * sets `onCancel` on a call whose write it proposes.
 */
export type CallOrigin = Pick<CallContext, 'remoteAddress'> &
  Partial<Pick<CallContext, 'deadlineMs' | 'isCancelled' | 'isAbandoned' | 'onCancel'>>

/** Notified of every call, for metrics. Must be fast and must not throw. */
export interface RpcObserver {
  started(method: RpcMethod): void
  /** `bytes` of one message without its five-byte prefix. */
  received(method: RpcMethod, bytes: number): void
  sent(method: RpcMethod, bytes: number): void
  /** `tookMs` is the time from the request headers to the end of the response. */
  handled(method: RpcMethod, status: GrpcStatus, tookMs: number, call: CallOrigin): void
}
