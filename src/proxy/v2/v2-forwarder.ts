import {
  type ClientRequest,
  type IncomingMessage,
  request as openRequest,
  type RequestOptions,
  type ServerResponse,
} from 'node:http'
import { isError } from '../../base/any-realm.js'
import { unmapIpv4 } from '../../base/net/unmap-ipv4.js'
import { CONNECTION_HEADERS } from '../../net/http1/connection-headers.js'
import { PAGE_HEADERS } from '../../net/http1/request/browser.js'
import { isReadMethod, isResetOfReusedSocket, whenConnected } from '../../net/http1/resend.js'
import {
  beginResponse,
  type HeaderList,
  sendMessageResponse,
} from '../../net/http1/response/send.js'
import { type DialOptions, networkErrorText, PeerAgent } from '../../net/peer/http/dial.js'
import type { DialUrl } from '../../net/peer/http/dial-url.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import type { Endpoint, EndpointDirector } from './endpoint-director.js'
import type { V2ProxyMetrics } from './v2-proxy-metrics.js'

/** Maximum idle keep-alive connections per member. */
const IDLE_CONNECTIONS_MAX = 128

interface ForwarderOptions {
  readonly director: EndpointDirector
  readonly metrics: V2ProxyMetrics
  readonly log: Log
  readonly dial: DialOptions
  /** How long the member may take to read the request, ms; 0 = no timeout. */
  readonly writeTimeoutMs: number
  /** How long the member may be silent, ms; 0 = no timeout, which long polls need. */
  readonly readTimeoutMs: number
}

/**
 * Framing headers of the client's request. They are dropped because the body is forwarded buffered.
 */
const REQUEST_FRAMING = new Set(['content-length', 'expect'])
const FORWARDED_FOR = 'x-forwarded-for'
/** The proxy decides on these itself. */
const ACCESS_CONTROL = /^access-control-/

/** The request headers to forward to a member. */
function requestHeaders(request: IncomingMessage, body: Buffer): string[] {
  const headers: string[] = []
  const forwardedFor: string[] = []
  const { rawHeaders } = request
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? ''
    const value = rawHeaders[at + 1] ?? ''
    const known = name.toLowerCase()
    if (PAGE_HEADERS.has(known)) continue
    if (known === FORWARDED_FOR) forwardedFor.push(value)
    else if (!CONNECTION_HEADERS.has(known) && !REQUEST_FRAMING.has(known))
      headers.push(name, value)
  }
  const client = request.socket.remoteAddress
  if (client !== undefined) forwardedFor.push(unmapIpv4(client))
  if (forwardedFor.length > 0) headers.push('X-Forwarded-For', forwardedFor.join(', '))
  const isFramed = request.headers['content-length'] !== undefined || body.length > 0
  if (isFramed) headers.push('Content-Length', String(body.length))
  return headers
}

interface PeerRequestOptions extends RequestOptions {
  /** The URL that the agent dials. */
  readonly peerUrl: DialUrl
}

/** The state of one client request while it is forwarded. */
interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** The upstream path, including the query. */
  readonly path: string
  readonly body: Buffer
  readonly headers: string[]
  /** The current upstream request. */
  outgoing: ClientRequest | undefined
  /** False once a write may have reached a member: that member may have applied it. */
  mayResend: boolean
  /** Endpoints that the request was directed to. */
  endpointCount: number
  isClientGone: boolean
  /** The member's response was cut off, so the proxy closed the client's connection. */
  isAborted: boolean
}

/** Forwards a request to the first member that accepts it, and streams the response back. */
export class V2Forwarder {
  readonly #options: ForwarderOptions
  readonly #agent: PeerAgent

  constructor(options: ForwarderOptions) {
    this.#options = options
    this.#agent = new PeerAgent(options.dial)
    this.#agent.maxFreeSockets = IDLE_CONNECTIONS_MAX
  }

  /** Closes the connections to the members. */
  stop(): void {
    this.#agent.destroy()
  }

  /** Responds to the request. The `access` headers are added to every response. */
  async forward(
    request: IncomingMessage,
    response: ServerResponse,
    passed: Readonly<{ path: string; body: Buffer; access: HeaderList }>,
  ): Promise<void> {
    const { director, metrics, log } = this.#options
    const method = request.method ?? 'GET'
    const startedMs = performance.now()
    const endpoints = director.available()
    if (endpoints.length === 0) {
      const text = 'zero endpoints currently available'
      metrics.dropped(method, 'zero_endpoints')
      log.info(text)
      sendMessageResponse(response, 503, passed.access, `httpproxy: ${text}`)
      return
    }
    const headers = requestHeaders(request, passed.body)
    const exchange: Exchange = {
      request,
      response,
      headers,
      path: passed.path,
      body: passed.body,
      outgoing: undefined,
      isClientGone: false,
      isAborted: false,
      mayResend: true,
      endpointCount: 0,
    }
    this.#watchClient(exchange)
    const upstream = await this.#firstResponse(exchange, endpoints)
    if (exchange.isClientGone) {
      upstream?.destroy()
      return
    }
    if (upstream === undefined) {
      const text = `unable to get response from ${exchange.endpointCount} endpoint(s)`
      metrics.dropped(method, 'failed_getting_response')
      log.info(text)
      sendMessageResponse(response, 502, passed.access, `httpproxy: ${text}`)
      return
    }
    const status = upstream.statusCode ?? 0
    metrics.handled(method, { status, tookMs: performance.now() - startedMs })
    const onBreak = (): void => {
      exchange.isAborted = true
      response.destroy()
    }
    relayResponse(upstream, response, { access: passed.access, onBreak })
  }

  /**
   * Cancels the upstream request when the client disconnects, which also ends a watch on the
   * member.
   */
  #watchClient(exchange: Exchange): void {
    const { request, response } = exchange
    response.once('close', () => {
      if (response.writableFinished || exchange.isAborted) return
      exchange.isClientGone = true
      this.#options.log.info('client closed request prematurely', {
        'remote-addr': `${request.socket.remoteAddress ?? ''}:${request.socket.remotePort ?? 0}`,
      })
      exchange.outgoing?.destroy()
    })
  }

  async #firstResponse(
    exchange: Exchange,
    endpoints: readonly Endpoint[],
  ): Promise<IncomingMessage | undefined> {
    const { metrics, log } = this.#options
    for (const endpoint of endpoints) {
      exchange.endpointCount += 1
      try {
        return await this.#send(exchange, endpoint, 'may-retry')
      } catch (error) {
        if (exchange.isClientGone) return undefined
        metrics.dropped(exchange.request.method ?? 'GET', 'failed_sending_request')
        const failure = isError(error) ? error : new Error(String(error))
        const text = networkErrorText(failure)
        log.info('failed to direct request', { url: endpoint.text, error: text })
        const { outgoing } = exchange
        // A member that closed an idle connection may be healthy.
        if (outgoing === undefined || !isResetOfReusedSocket(outgoing, failure))
          endpoint.markFailed()
        if (!exchange.mayResend) return undefined
      }
    }
    return undefined
  }

  #send(
    exchange: Exchange,
    endpoint: Endpoint,
    retry: 'may-retry' | 'no-retry',
  ): Promise<IncomingMessage> {
    const { request, path, body, headers } = exchange
    const options: PeerRequestOptions = {
      method: request.method,
      path,
      headers,
      setHost: false,
      agent: this.#agent,
      peerUrl: endpoint.url,
    }
    return new Promise((resolve, reject) => {
      const outgoing = openRequest(options)
      exchange.outgoing = outgoing
      this.#setTimeouts(outgoing)
      whenConnected(outgoing, () => {
        exchange.mayResend = isReadMethod(outgoing.method)
      })
      outgoing.once('response', resolve)
      outgoing.once('error', (error: NodeJS.ErrnoException) => {
        outgoing.on('error', () => undefined)
        const mayRetry = retry === 'may-retry' && exchange.mayResend && !exchange.isClientGone
        if (mayRetry && isResetOfReusedSocket(outgoing, error))
          this.#send(exchange, endpoint, 'no-retry').then(resolve, reject)
        else reject(error)
      })
      // An empty buffer would be a write of its own.
      outgoing.end(body.length === 0 ? undefined : body)
    })
  }

  #setTimeouts(outgoing: ClientRequest): void {
    const { readTimeoutMs, writeTimeoutMs } = this.#options
    if (readTimeoutMs > 0)
      outgoing.setTimeout(readTimeoutMs, () => outgoing.destroy(new Error('i/o timeout')))
    if (writeTimeoutMs === 0) return
    outgoing.once('socket', (socket) => {
      let timer: NodeJS.Timeout | undefined
      const begin = (): void => {
        timer = setTimeout(() => outgoing.destroy(new Error('i/o timeout')), writeTimeoutMs)
      }
      // Dialling has its own timeout.
      if (socket.connecting) socket.once('connect', begin)
      else begin()
      const settle = (): void => {
        clearTimeout(timer)
        socket.off('connect', begin)
      }
      outgoing.once('finish', settle)
      outgoing.once('response', settle)
      outgoing.once('close', settle)
    })
  }
}

/** Streams the member's response to the client. If the body is cut off, so is the client's. */
function relayResponse(
  upstream: IncomingMessage,
  response: ServerResponse,
  { access, onBreak }: Readonly<{ access: HeaderList; onBreak: () => void }>,
): void {
  const headers = [...access]
  const { rawHeaders } = upstream
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? ''
    const known = name.toLowerCase()
    if (CONNECTION_HEADERS.has(known) || ACCESS_CONTROL.test(known)) continue
    headers.push(name, rawHeaders[at + 1] ?? '')
  }
  beginResponse(response, upstream.statusCode ?? 502, headers)
  // The client of a watch needs the headers before the first event. Other responses take one write.
  if (upstream.headers['content-length'] === undefined) response.flushHeaders()
  upstream.on('error', onBreak)
  upstream.once('close', () => {
    if (!upstream.complete) onBreak()
  })
  upstream.pipe(response)
}
