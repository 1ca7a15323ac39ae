import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { InvariantViolation } from '../../base/invariant.js'
import type { PeerCertificate, RpcMethod, RpcObserver } from '../../ports/rpc.js'
import { Http2Connection, type LimitEnd } from '../http2/connection.js'
import { FlushQueue } from '../http2/flush-queue.js'
import type { Http2Application } from '../http2/http2-application.js'
import { DEFAULT_HTTP2_LIMITS, type Http2Limits } from '../http2/http2-limits.js'
import type { RequestFields } from '../http2/request-fields.js'
import type { Http2Stream, StreamConsumer } from '../http2/stream.js'
import { failureTrailersOnly } from './blocks.js'
import { Http2Call } from './call.js'
import type { CallConnection, CallHost } from './call-host.js'
import { DeadlineWheel } from './deadline-wheel.js'
import { DEFAULT_GRPC_LIMITS, type GrpcLimits } from './grpc-limits.js'
import { isGrpc, MethodTable, type RequestHead, readRequestHead } from './request-head.js'
import { STATUS } from './status.js'

/** How often connections are looked after for their time limits. */
const TICK_MS = 1_000

export interface GrpcServerOptions {
  readonly methods: readonly RpcMethod[]
  readonly observer?: RpcObserver
  readonly limits?: Partial<GrpcLimits>
  readonly http2Limits?: Partial<Http2Limits>
  /**
   * A handler threw, or the engine did: the call was answered INTERNAL, or the connection ended.
   */
  readonly onError?: (error: unknown) => void
  /** A connection is ended because its client went beyond a limit. */
  readonly onLimit?: (end: LimitEnd) => void
  /**
   * Shared with other servers of the process, so that one `flush` serves all; by default its own.
   */
  readonly flushQueue?: FlushQueue
  /**
   * Milliseconds of a clock that never goes back: the clock of `deadlineMs`. Default
   * `performance.now`.
   */
  readonly nowMs?: () => number
}

/**
 * Takes a request that is not gRPC. `endsNow` says that it has no body; the consumer is to be given
 * it otherwise.
 */
export type HttpRequestHandler = (
  stream: Http2Stream,
  request: RequestFields,
  endsNow: boolean,
) => StreamConsumer

/**
 * A gRPC server over sockets that others accept. Replies are collected and leave once per turn of
 * the event loop; a caller that knows when its turn ends calls `flush` to have them leave at once.
 */
export class GrpcServer implements CallHost {
  readonly limits: GrpcLimits
  readonly observer: RpcObserver | undefined
  readonly deadlines: DeadlineWheel
  readonly nowMs: () => number
  readonly flushQueue: FlushQueue

  readonly #methods: MethodTable
  readonly #http2Limits: Http2Limits
  readonly #onError: (error: unknown) => void
  readonly #onLimit: (end: LimitEnd) => void
  readonly #connections = new Set<Http2Connection<RequestHead>>()
  readonly #forget = (connection: Http2Connection<RequestHead>): void => {
    this.#connections.delete(connection)
    if (this.#connections.size > 0) return
    this.#stopTicking()
    this.#drained?.()
  }
  #ticker: NodeJS.Timeout | undefined
  #isDraining = false
  #drained: (() => void) | undefined

  constructor(options: GrpcServerOptions) {
    this.limits = { ...DEFAULT_GRPC_LIMITS, ...options.limits }
    this.observer = options.observer
    this.nowMs = options.nowMs ?? performance.now.bind(performance)
    this.deadlines = new DeadlineWheel(this.nowMs)
    this.flushQueue = options.flushQueue ?? new FlushQueue()
    this.#methods = new MethodTable(options.methods)
    this.#http2Limits = { ...DEFAULT_HTTP2_LIMITS, ...options.http2Limits }
    this.#onError = options.onError ?? (() => {})
    this.#onLimit = options.onLimit ?? (() => {})
  }

  /** Open connections. */
  get connectionCount(): number {
    return this.#connections.size
  }

  /**
   * Serves a connection; `head` is what was already read from the socket. `onHttpRequest` takes the
   * requests whose content type is not gRPC's; without it they are refused with 415, as grpc-go
   * does.
   */
  handleConnection(socket: Duplex, head?: Uint8Array, onHttpRequest?: HttpRequestHandler): void {
    const connection = new Http2Connection<RequestHead>({
      socket,
      application: new GrpcConnection(this, this.#methods, socket, onHttpRequest),
      limits: this.#http2Limits,
      flushQueue: this.flushQueue,
      nowMs: this.nowMs,
      onClosed: this.#forget,
      onError: this.#onError,
      onLimit: this.#onLimit,
    })
    this.#connections.add(connection)
    this.#ticker ??= setInterval(() => this.#tick(), TICK_MS)
    connection.start(head)
    if (this.#isDraining) connection.drain()
  }

  onError(error: unknown): void {
    this.#onError(error)
  }

  /** Writes all replies that were collected in this turn. */
  flush(): void {
    this.flushQueue.flush()
  }

  /** Asks clients to make new calls elsewhere; those under way go on. */
  refuseNew(): void {
    this.#isDraining = true
    for (const connection of this.#connections) connection.drain()
    this.flush()
  }

  /**
   * Lets calls under way finish, for at most `graceMs`; no new ones begin. Resolves when all is
   * closed.
   */
  async drain(graceMs: number): Promise<void> {
    this.refuseNew()
    if (this.#connections.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, graceMs)
        this.#drained = () => {
          clearTimeout(timer)
          resolve()
        }
      })
    }
    this.close()
  }

  /** Ends everything now. */
  close(): void {
    this.#isDraining = true
    for (const connection of this.#connections) {
      connection.close()
      connection.destroy()
    }
    this.deadlines.stop()
    this.#stopTicking()
  }

  #tick(): void {
    const nowMs = this.nowMs()
    for (const connection of this.#connections) connection.onTick(nowMs)
  }

  #stopTicking(): void {
    if (this.#ticker !== undefined) clearInterval(this.#ticker)
    this.#ticker = undefined
  }
}

/** What the requests of one connection share. */
class GrpcConnection implements Http2Application<RequestHead>, CallConnection {
  assemblingBytes = 0
  readonly socket: Duplex
  readonly #server: GrpcServer
  readonly #methods: MethodTable
  readonly #onHttpRequest: HttpRequestHandler | undefined
  /** null = not looked up yet. */
  #certificate: PeerCertificate | undefined | null = null

  constructor(
    server: GrpcServer,
    methods: MethodTable,
    socket: Duplex,
    onHttpRequest: HttpRequestHandler | undefined,
  ) {
    this.#server = server
    this.#methods = methods
    this.socket = socket
    this.#onHttpRequest = onHttpRequest
  }

  get peerCertificate(): PeerCertificate | undefined {
    if (this.#certificate === null) this.#certificate = certificateOf(this.socket)
    return this.#certificate
  }

  readHead(request: RequestFields): RequestHead {
    return readRequestHead(request, this.#methods)
  }

  refuseFields(fields: readonly string[], reason: string): Uint8Array | undefined {
    const at = fields.findIndex((name, index) => index % 2 === 0 && name === 'content-type')
    if (at < 0 || !isGrpc(fields[at + 1] ?? '')) return undefined
    // A client looks at the status of gRPC only when HTTP's is 200.
    return failureTrailersOnly({ status: STATUS.RESOURCE_EXHAUSTED, message: `grpc: ${reason}` })
  }

  onRequest(stream: Http2Stream, head: RequestHead, endsNow: boolean): StreamConsumer {
    const { method } = head
    if (method === undefined) {
      if (head.http !== undefined && this.#onHttpRequest !== undefined) {
        return this.#onHttpRequest(stream, head.http, endsNow)
      }
      const refusal = head.refusal
      if (refusal === undefined) throw new InvariantViolation('a head has a method or a refusal')
      const { headerListBytesMax } = stream
      const { failure, httpStatus } = refusal
      stream.sendTrailers(failureTrailersOnly(failure, headerListBytesMax, httpStatus))
      return IGNORED
    }
    const call = new Http2Call(this.#server, method, this, stream, head)
    // A handler may answer at once, and the call is notified of what it queues.
    stream.consumer = call
    call.start()
    return call
  }
}

/** Takes the rest of a request that was refused. */
const IGNORED: StreamConsumer = { onData() {}, onEnd() {}, onReset() {}, onWritable() {} }

function certificateOf(socket: Duplex): PeerCertificate | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined
  // Null once the connection is gone, whatever the type says.
  const certificate: { readonly subject?: unknown } | null = socket.getPeerCertificate()
  const subject = certificate?.subject as { CN?: string | string[] } | undefined
  if (subject === undefined) return undefined
  // Of several the last one counts, as in Go.
  return { commonName: (Array.isArray(subject.CN) ? subject.CN.at(-1) : subject.CN) ?? '' }
}
