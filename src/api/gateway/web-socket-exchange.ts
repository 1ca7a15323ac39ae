import type { IncomingHttpHeaders } from 'node:http'
import { type Duplex, Readable } from 'node:stream'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { outOfMemory } from '../../net/grpc/call-failures.js'
import type { MemoryCallOptions } from '../../net/grpc/memory-call.js'
import { type Body, collectBody } from '../../net/http1/request/read-body.js'
import type { RequestMemory } from '../../net/http1/request/request-memory.js'
import type { RequestStage } from '../../net/http1/response/open-responses.js'
import { HTTP_IDLE_MS } from '../../net/http1/serial-server.js'
import type { ServerWebSocket } from '../../net/http1/web-socket.js'
import { setTimeout } from '../../platform/timers.js'
import type { RpcFailure, RpcMethod } from '../../ports/rpc.js'
import { callOptionsOf } from './call-options.js'
import type { JsonDestination } from './chunked-response.js'
import { failureBody } from './error-responses.js'
import type { Exchange, LineWriter } from './exchange.js'
import { WebSocketOutput } from './web-socket-output.js'

/** Unread input at which the socket is paused, bytes. */
const INPUT_BYTES_MAX = 64 * 1024
/** As in etcd, the messages form one text, in which each is followed by a newline. */
const NEWLINE = Buffer.from('\n')

export interface WebSocketExchangeOptions {
  readonly webSocket: ServerWebSocket
  readonly socket: Duplex
  /** The only request headers that the call sees. */
  readonly credentials: IncomingHttpHeaders
  readonly memory: RequestMemory | undefined
  /** Undefined if the path names no method. */
  readonly method: Pick<RpcMethod, 'kind' | 'isUnbounded'> | undefined
}

/** A call as the messages of a WebSocket. The connection ends with the call. */
export class WebSocketExchange implements Exchange {
  readonly socket: Duplex
  readonly input: Readable
  readonly memory: RequestMemory | undefined
  readonly #options: WebSocketExchangeOptions
  readonly #output: WebSocketOutput
  #isInputComplete = false

  constructor(options: WebSocketExchangeOptions) {
    const { webSocket, socket, memory, method } = options
    this.#options = options
    this.socket = socket
    this.memory = memory
    this.#output = new WebSocketOutput(
      webSocket,
      socket,
      memory?.account.budget ?? new MemoryBudget(),
    )
    const read = (): void => {
      if (webSocket.isPaused) webSocket.resume()
    }
    this.input = new Readable({ highWaterMark: INPUT_BYTES_MAX, read })
    webSocket.on('message', (message: Buffer) => {
      if (this.#isInputComplete) return
      const canTakeMore = this.input.push(Buffer.concat([message, NEWLINE]))
      if (method?.kind !== 'bidi-stream') this.#endInput()
      else if (!canTakeMore) webSocket.pause()
    })
    // Like an HTTP connection, a WebSocket must send its first request in time.
    const timer = setTimeout(() => this.#output.hasBegun || this.closeIfSilent(), HTTP_IDLE_MS)
    this.onClose(() => {
      clearTimeout(timer)
      this.#endInput()
    })
  }

  /** Whether a graceful shutdown waits for the call. It never waits for a request. */
  get stage(): RequestStage {
    const isBounded = this.#isInputComplete && this.#options.method?.isUnbounded !== true
    return isBounded && !this.isClosed ? 'responding' : 'unbounded'
  }

  get isClosed(): boolean {
    return this.#output.isClosed
  }

  get destination(): JsonDestination {
    return { reply: this.#output, baseHeaders: [], hasChunks: false }
  }

  callOptions(): MemoryCallOptions {
    return callOptionsOf({ headers: this.#options.credentials, socket: this.socket })
  }

  readBody(bytesMax: number, done: (body: Body) => void): void {
    const { input, socket, memory } = this
    const reject = (): void => this.fail(outOfMemory('requests'))
    collectBody({ input, socket, memory, reject }, bytesMax, (body) => {
      // The input also ends if the client leaves without a request.
      if (!this.isClosed) done(body)
    })
  }

  onClose(listener: (isComplete: boolean) => void): void {
    this.#output.onClose(listener)
  }

  closeOnHalfClose(): void {
    // A half-close always ends a WebSocket.
  }

  openLines(): LineWriter {
    return this.#output
  }

  fail(failure: RpcFailure): void {
    if (this.#output.hasBegun) this.#output.drop()
    else this.#output.sendLast(failureBody(failure))
  }

  /** Ends the connection if the client has not yet sent its request. */
  closeIfSilent(): void {
    if (!this.#isInputComplete) this.#output.drop()
  }

  #endInput(): void {
    if (!this.#isInputComplete) this.input.push(null)
    this.#isInputComplete = true
  }
}
