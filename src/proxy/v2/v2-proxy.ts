import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { failureText } from '../../base/failure-text.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { AccessControl, type AccessRules } from '../../net/http1/access-control.js'
import { formatTarget, parseTarget } from '../../net/http1/request/go-path.js'
import { FORM_BYTES_MAX, readBody } from '../../net/http1/request/read-body.js'
import { isProbePath } from '../../net/http1/request/request-facts.js'
import { redirectToClean, sendRedirectResponse } from '../../net/http1/response/redirect.js'
import {
  type HeaderList,
  sendMessageResponse,
  sendMethodNotAllowed,
  sendResponse,
  sendTextResponse,
  TEXT_TYPE,
} from '../../net/http1/response/send.js'
import { createSerialServer } from '../../net/http1/serial-server.js'
import type { DialOptions } from '../../net/peer/http/dial.js'
import type { Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { EndpointDirector } from './endpoint-director.js'
import { V2Forwarder } from './v2-forwarder.js'
import { V2ProxyMetrics } from './v2-proxy-metrics.js'

/** Served by the proxy itself: lists its available endpoints. */
const CONFIG_PATH = '/v2/config/local/proxy'
const METRICS_PATH = '/metrics'
const NOT_FOUND = '404 page not found'
const V3_NOT_FOUND = `${NOT_FOUND}: a v2 proxy has no v3 API; use a member or "etcd gateway"`

/** The proxy presents a member's certificate, which must open nothing but the v2 API. */
const isForwarded = (path: string): boolean => /^\/v2(?:\/|$)/.test(path) || isProbePath(path)

export interface V2ProxyOptions extends AccessRules {
  /** `readonly` rejects every method but GET. */
  readonly mode: 'on' | 'readonly'
  /** Fetches the members' client URLs; empty if no member responds. Must not reject. */
  readonly findUrls: () => Promise<readonly string[]>
  readonly failureWaitMs: number
  readonly refreshIntervalMs: number
  readonly writeTimeoutMs: number
  readonly readTimeoutMs: number
  /** How the members' client listeners are dialled. */
  readonly dial: DialOptions
  /** Bounds the requests, whose bodies are buffered for a retry. Default: unlimited. */
  readonly memoryBudget?: MemoryBudget | undefined
  readonly entropy: Entropy
  readonly log: Log
}

/**
 * etcd's v2 proxy: an HTTP server that forwards requests to the members of the cluster. It does not
 * listen itself; the caller hands it connections.
 */
export class V2Proxy {
  readonly server: Server
  readonly #options: V2ProxyOptions
  readonly #director: EndpointDirector
  readonly #forwarder: V2Forwarder
  readonly #metrics = new V2ProxyMetrics()
  readonly #access: AccessControl

  constructor(options: V2ProxyOptions) {
    this.#options = options
    this.#director = new EndpointDirector(options)
    this.#forwarder = new V2Forwarder({
      ...options,
      director: this.#director,
      metrics: this.#metrics,
    })
    this.#access = new AccessControl(options, options.log)
    this.server = createSerialServer({ budget: options.memoryBudget }, (request, response) =>
      this.#handle(request, response),
    )
  }

  /** Resolves after the first attempt to fetch the endpoints, even if it found none. */
  start(): Promise<void> {
    return this.#director.start()
  }

  handleConnection(socket: Socket): void {
    this.server.emit('connection', socket)
  }

  stop(): void {
    this.#director.stop()
    this.#forwarder.stop()
    this.server.closeAllConnections()
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const access = this.#access.check(request, response)
    if (access === undefined) return
    const { url = '/' } = request
    const isServer = url === '*'
    const target = isServer && request.method !== 'OPTIONS' ? undefined : parseTarget(url)
    if (target === undefined) {
      sendResponse(
        response,
        400,
        ['Content-Type', TEXT_TYPE, 'Connection', 'close'],
        '400 Bad Request',
      )
      return
    }
    const redirect = isServer ? undefined : redirectToClean(request.method, target)
    if (redirect !== undefined) {
      sendRedirectResponse(response, [], redirect)
      return
    }
    const { path } = target
    if (path === METRICS_PATH) {
      this.#closeOnError(this.#serveMetrics(response), response)
      return
    }
    if (this.#options.mode === 'readonly' && request.method !== 'GET') {
      sendResponse(response, 501, [], '')
      return
    }
    if (request.method === 'OPTIONS') sendResponse(response, 200, access, '')
    else if (path === CONFIG_PATH) this.#serveConfig(request, response, access)
    else if (isForwarded(path))
      this.#forward(request, response, { path: formatTarget(target), access })
    else sendTextResponse(response, 404, access, path.startsWith('/v3') ? V3_NOT_FOUND : NOT_FOUND)
  }

  /** `path` is the upstream path, including the query. */
  #forward(
    request: IncomingMessage,
    response: ServerResponse,
    { path, access }: Readonly<{ path: string; access: HeaderList }>,
  ): void {
    this.#metrics.received(request.method ?? 'GET')
    readBody(request, FORM_BYTES_MAX, (body) => {
      if (body.kind === 'too-large') {
        const text = 'failed to read request body: http: request body too large'
        sendMessageResponse(response, 500, access, `httpproxy: ${text}`)
        return
      }
      const passed = { path, body: body.bytes, access }
      this.#closeOnError(this.#forwarder.forward(request, response, passed), response)
    })
  }

  /** An error in one request closes only its connection. */
  #closeOnError(handled: Promise<void>, response: ServerResponse): void {
    handled.catch((error: unknown) => {
      this.#options.log.error('failed to forward a request', { error: failureText(error) })
      response.destroy()
    })
  }

  #serveConfig(request: IncomingMessage, response: ServerResponse, access: HeaderList): void {
    if (request.method !== 'GET') {
      sendMethodNotAllowed(response, access, 'GET')
      return
    }
    const endpoints = this.#director.available().map(({ text }) => text)
    const headers = [...access, 'Content-Type', TEXT_TYPE]
    sendResponse(response, 200, headers, `${JSON.stringify({ endpoints })}\n`)
  }

  async #serveMetrics(response: ServerResponse): Promise<void> {
    const text = await this.#metrics.text()
    sendResponse(response, 200, ['Content-Type', this.#metrics.contentType], text)
  }
}
