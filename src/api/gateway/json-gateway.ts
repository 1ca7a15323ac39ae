import type { IncomingMessage } from 'node:http'
import { isBytes } from '../../base/any-realm.js'
import { invariant } from '../../base/invariant.js'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { Semaphore } from '../../base/scheduling/semaphore.js'
import { failureOfHandler } from '../../net/grpc/call-failures.js'
import type { MemoryCallOptions, ResponseReceiver } from '../../net/grpc/memory-call.js'
import type { CalledMethod, MemoryChannel } from '../../net/grpc/memory-channel.js'
import { RpcError } from '../../net/grpc/rpc-error.js'
import { STATUS } from '../../net/grpc/status.js'
import type { PostRoutes } from '../../net/http1/fast-path/routes.js'
import { markUnbounded } from '../../net/http1/response/open-responses.js'
import type { Reply } from '../../net/http1/response/reply.js'
import { type HeaderList, JSON_TYPE, sendResponse } from '../../net/http1/response/send.js'
import type { ChunkedResponse, RpcFailure, RpcMethod } from '../../ports/rpc.js'
import { fastPathOptionsOf } from './call-options.js'
import { acquireSlot } from './call-slots.js'
import { sendChunkedJson, sendJson } from './chunked-response.js'
import { failureBody, failureHeaders, httpStatusOf, sendFailure } from './error-responses.js'
import type { Exchange } from './exchange.js'
import { type HttpCall, HttpExchange } from './http-exchange.js'
import { JsonError } from './json-parser.js'
import { encodeRequestShared } from './json-request.js'
import { messageText } from './json-response.js'
import { isSingleRequest, sendRenewal, sendRenewalFailure } from './keep-alive-response.js'
import { OpenCalls } from './open-calls.js'
import { openApiDocument } from './openapi.js'
import { METHOD_OF_PATH } from './paths.js'
import { serveStream } from './streams.js'
import type { WebSocketExchange } from './web-socket-exchange.js'

export interface GatewayOptions {
  /** The methods that `channel` calls. */
  readonly methods: readonly RpcMethod[]
  readonly channel: MemoryChannel
  /** Largest request as protobuf, bytes: what gRPC clients may send. */
  readonly receiveBytesMax: number
  /** Limit on concurrent calls of all clients together; further calls wait. Default: none. */
  readonly callsMax?: number
  /** Default: unlimited. */
  readonly budget?: MemoryBudget
  readonly onError: (error: unknown) => void
}

/** Base64 adds a third; the rest is for field names, whitespace and escapes. */
const JSON_BYTES_PER_BYTE = 2
const JSON_BYTES_MORE = 64 * 1024

const KEEP_ALIVE = 'lease/keepalive'
const FAST_PATH_ROUTES = ['kv/range', 'kv/put', 'kv/deleterange', 'kv/txn', KEEP_ALIVE]

/** A method whose requests are already encoded, and whose responses are decoded to JSON. */
type JsonMethod = CalledMethod<Uint8Array, string>
interface Route {
  readonly method: RpcMethod
  readonly called: JsonMethod
}

/** The v3 API as JSON over HTTP: each request is a call of the method table. */
export class Gateway {
  readonly #options: GatewayOptions
  readonly #budget: MemoryBudget
  readonly #slots: Semaphore
  readonly #openCalls = new OpenCalls()
  readonly #routes = new Map<string, Route>()
  /** Built on first request. */
  #openApi: string | undefined

  constructor(options: GatewayOptions) {
    this.#options = options
    this.#budget = options.budget ?? new MemoryBudget()
    this.#slots = new Semaphore(options.callsMax ?? Number.POSITIVE_INFINITY)
    const methods = new Map(options.methods.map((method) => [method.path, method]))
    for (const [path, name] of METHOD_OF_PATH) {
      const method = methods.get(name)
      if (method === undefined) continue
      const { response } = method
      const called: JsonMethod = {
        path: name,
        request: { encode: (bytes) => bytes },
        response: { decode: (bytes) => messageText(response, bytes) },
      }
      this.#routes.set(path, { method, called })
    }
  }

  /** The routes of the fast path: calls that finish soon even if the client disconnects. */
  get fastPathRoutes(): PostRoutes {
    const paths = FAST_PATH_ROUTES.flatMap((path) => [`/v3/${path}`, `/v3beta/${path}`])
    return {
      paths,
      accepts: (path, body) => !path.endsWith(KEEP_ALIVE) || isSingleRequest(body),
      respond: (path, body, reply, baseHeaders) =>
        this.#serveFastPath(path, body, reply, baseHeaders),
    }
  }

  /** Largest JSON request body, bytes. */
  get bodyBytesMax(): number {
    return this.#options.receiveBytesMax * JSON_BYTES_PER_BYTE + JSON_BYTES_MORE
  }

  /** Serves the request for `path`, the part of the URL after `/v3/`. */
  handle(path: string, call: HttpCall): void {
    const { request, response, headers } = call
    if (path === 'openapi.json' && (request.method === 'GET' || request.method === 'HEAD')) {
      try {
        this.#openApi ??= JSON.stringify(openApiDocument(this.#options.methods))
        sendResponse(response, 200, [...headers, 'Content-Type', JSON_TYPE], this.#openApi)
      } catch (error) {
        sendFailure(response, headers, this.#failureOf(error))
      }
      return
    }
    const route = this.#routes.get(path)
    if (request.method !== 'POST' && METHOD_OF_PATH.has(path)) {
      const message = 'Method Not Allowed'
      sendFailure(response, headers, { status: STATUS.UNIMPLEMENTED, message })
    } else if (route === undefined) sendFailure(response, headers, missingRoute(path))
    else {
      const { method } = route
      if (method.isUnbounded === true || method.kind === 'bidi-stream')
        markUnbounded(response, () => isUnbounded(method, request))
      const exchange = new HttpExchange(call)
      if (method.kind !== 'unary') this.#stream(route, exchange)
      else this.#unary(route, exchange)
    }
  }

  /** The method that serves `path`, if any. */
  methodAt(path: string): RpcMethod | undefined {
    return this.#routes.get(path)?.method
  }

  /** Like `handle`, for a WebSocket. */
  handleWebSocket(path: string, exchange: WebSocketExchange): void {
    const route = this.#routes.get(path)
    if (route === undefined) exchange.fail(missingRoute(path))
    else if (route.method.kind !== 'unary') this.#stream(route, exchange)
    else {
      // A shutdown closes a WebSocket that has not sent its request.
      this.#openCalls.begin(exchange).onabort = () => exchange.closeIfSilent()
      this.#unary(route, exchange)
    }
  }

  /** Aborts long-running calls at shutdown. */
  stop(): void {
    this.#openCalls.stop()
  }

  #serveFastPath(path: string, body: string, reply: Reply, baseHeaders: HeaderList): void {
    const fail = (error: unknown): void => {
      const failure = this.#failureOf(error)
      const headers = failureHeaders(failure)
      reply.send(httpStatusOf(failure.status), baseHeaders, headers, failureBody(failure))
    }
    try {
      const route = this.#routes.get(path.slice(path.indexOf('/', 1) + 1))
      invariant(route !== undefined, 'a fast-path route has a method')
      const { method, called } = route
      const borrowed = encodeRequestShared(method.request, body)
      checkSize(borrowed, this.#options.receiveBytesMax)
      const slots = this.#slots
      const destination = { reply, baseHeaders, hasChunks: true }
      const isKeepAlive = method.kind !== 'unary'
      const callbacks: ResponseReceiver = {
        resolve: (response) => {
          slots.release()
          let text: string
          try {
            if (response === undefined) throw new Error('the call ended without a response')
            text = called.response.decode(response)
          } catch (error) {
            // The JSON may exceed the maximum string length. The caller is the member, so do not
            // throw.
            fail(error)
            return
          }
          if (isKeepAlive) sendRenewal(reply, baseHeaders, text)
          else sendJson(destination, text)
        },
        resolveChunks: (chunks) => {
          slots.release()
          sendChunkedJson(destination, method.response, chunks, this.#budget)
        },
        reject: (error) => {
          slots.release()
          if (isKeepAlive) sendRenewalFailure(reply, baseHeaders, error)
          else fail(error)
        },
      }
      const { channel } = this.#options
      const options = fastPathOptionsOf(reply)
      if (slots.tryAcquire()) channel.unaryWithCallbacks(called.path, borrowed, options, callbacks)
      else {
        const encoded = borrowed.slice()
        const start = (): void =>
          channel.unaryWithCallbacks(called.path, encoded, options, callbacks)
        acquireSlot(slots, reply.socket, options).then(start, fail)
      }
    } catch (error) {
      fail(error)
    }
  }

  #stream(route: Route, exchange: Exchange): void {
    const { channel, onError } = this.#options
    const limits = { budget: this.#budget, requestCharactersMax: this.bodyBytesMax }
    const shared = { slots: this.#slots, openCalls: this.#openCalls }
    const call = { ...route, ...limits, ...shared, exchange, channel, onError }
    serveStream(call).catch((error: unknown) => {
      if (!exchange.isClosed) exchange.fail(this.#failureOf(error))
    })
  }

  #unary({ method, called }: Route, exchange: Exchange): void {
    const { receiveBytesMax } = this.#options
    const { bodyBytesMax } = this
    exchange.readBody(bodyBytesMax, (body) => {
      const call = async (): Promise<void> => {
        if (body.kind === 'too-large') {
          const message = `the request's body is larger than ${bodyBytesMax} bytes`
          throw new RpcError({ status: STATUS.RESOURCE_EXHAUSTED, message })
        }
        const given = exchange.callOptions()
        const encoded = encodeRequestShared(method.request, body.bytes.toString('latin1')).slice()
        checkSize(encoded, receiveBytesMax)
        const signal = this.#openCalls.begin(exchange)
        if (method.isUnbounded === true) exchange.closeOnHalfClose()
        // Without an `await`, the handler runs within the time that `readBody` measures.
        const hasSlot = this.#slots.tryAcquire()
        const options = hasSlot ? given : await acquireSlot(this.#slots, exchange.socket, given)
        const result = await this.#call(called.path, encoded, { ...options, signal }).finally(() =>
          this.#slots.release(),
        )
        const { destination } = exchange
        if (isBytes(result)) sendJson(destination, called.response.decode(result))
        else sendChunkedJson(destination, method.response, result, this.#budget)
      }
      call().catch((error: unknown) => exchange.fail(this.#failureOf(error)))
    })
  }

  #call(
    path: string,
    encoded: Uint8Array,
    options: MemoryCallOptions,
  ): Promise<Uint8Array | ChunkedResponse> {
    return new Promise((resolve, reject) =>
      this.#options.channel.unaryWithCallbacks(path, encoded, options, {
        resolve: (response) => {
          if (response !== undefined) resolve(response)
          else reject(new Error('the call ended without a response'))
        },
        resolveChunks: resolve,
        reject,
      }),
    )
  }

  #failureOf(error: unknown): RpcFailure {
    if (error instanceof RpcError) return error
    if (error instanceof JsonError) {
      return { status: STATUS.INVALID_ARGUMENT, message: error.message }
    }
    return failureOfHandler(error, this.#options.onError)
  }
}

/** The failure for a path without a route, which this member may merely lack. */
function missingRoute(path: string): RpcFailure {
  const name = METHOD_OF_PATH.get(path)
  if (name === undefined) return { status: STATUS.NOT_FOUND, message: 'Not Found' }
  return { status: STATUS.UNIMPLEMENTED, message: `unknown method ${name}` }
}

/** Like `ServerCall.isUnbounded`. A request stream with a declared length ends by itself. */
function isUnbounded(method: RpcMethod, request: IncomingMessage): boolean {
  const { isUnbounded = false } = method
  if (request.complete) return isUnbounded
  // A streaming method starts at its first request, before the body ends.
  if (isUnbounded) return method.kind !== 'unary'
  return method.kind === 'bidi-stream' && !('content-length' in request.headers)
}

/** Throws the error that a gRPC client gets for an oversized request. */
function checkSize(encoded: Uint8Array, bytesMax: number): void {
  if (encoded.length <= bytesMax) return
  const message = `grpc: received message larger than max (${encoded.length} vs. ${bytesMax})`
  throw new RpcError({ status: STATUS.RESOURCE_EXHAUSTED, message })
}
