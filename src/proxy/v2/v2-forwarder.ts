import {
  type ClientRequest,
  type IncomingMessage,
  request as openRequest,
  type RequestOptions,
  type ServerResponse,
} from 'node:http'
import { unmapIpv4 } from '../../base/net/unmap-ipv4.js'
import { CONNECTION_HEADERS } from '../../net/http1/connection-headers.js'
import { isReadMethod, isResetOfReusedSocket, whenConnected } from '../../net/http1/resend.js'
import {
  beginResponse,
  type HeaderList,
  sendMessageResponse,
} from '../../net/http1/response/send.js'
import { type DialOptions, networkErrorText, PeerAgent } from '../../net/peer/dial.js'
import { setTimeout } from '../../platform/timers.js'
import type { Log } from '../../ports/log.js'
import type { Endpoint, EndpointDirector } from './endpoint-director.js'
import type { V2ProxyMetrics } from './v2-proxy-metrics.js'

/** Connections to one member that wait for the next request. */
const IDLE_CONNECTIONS_MAX = 128

export interface ForwarderOptions {
  readonly director: EndpointDirector
  readonly metrics: V2ProxyMetrics
  readonly log: Log
  readonly dial: DialOptions
  /** How long the member may take to read the request, ms; 0 = for ever. */
  readonly writeTimeoutMs: number
  /** How long the member may be silent, ms; 0 = for ever, which long polls need. */
  readonly readTimeoutMs: number
}

/** These describe the framing of the client's request; the body is sent anew in one piece. */
const REQUEST_FRAMING = new Set(['content-length', 'expect'])
const FORWARDED_FOR = 'x-forwarded-for'
/** The proxy sets these itself. Browsers refuse an answer that has them twice. */
const ACCESS_CONTROL = /^access-control-/

type Header = readonly [name: string, value: string]

function* headersOf(message: IncomingMessage): Generator<Header> {
  const { rawHeaders } = message
  for (let at = 0; at + 1 < rawHeaders.length; at += 2)
    yield [rawHeaders[at] ?? '', rawHeaders[at + 1] ?? '']
}

/** The headers of a request as a member is to see them. */
function requestHeaders(request: IncomingMessage, body: Buffer): string[] {
  const headers: string[] = []
  const forwardedFor: string[] = []
  for (const [name, value] of headersOf(request)) {
    const known = name.toLowerCase()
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
  /** Where the agent is to dial. */
  readonly peerUrl: URL
}

/** One request of a client on its way to a member, and back. */
interface Passage {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** What the member is asked for, with the query. */
  readonly path: string
  readonly body: Buffer
  readonly headers: string[]
  /** The request that a member has now. */
  outgoing: ClientRequest | undefined
  /** False once a write may have reached a member: that member may have applied it. */
  mayResend: boolean
  /** Endpoints that the request was directed to. */
  endpointCount: number
  isClientGone: boolean
  /** The member's answer broke off, and the client's connection was ended for it. */
  isOver: boolean
}

/** Passes requests on to the first member that takes them, and its answer back as it comes. */
export class V2Forwarder {
  readonly #options: ForwarderOptions
  readonly #agent: PeerAgent

  constructor(options: ForwarderOptions) {
    this.#options = options
    this.#agent = new PeerAgent(options.dial)
    this.#agent.maxFreeSockets = IDLE_CONNECTIONS_MAX
  }

  /** Ends the connections to the members. */
  stop(): void {
    this.#agent.destroy()
  }

  /** Answers the request; `access` are headers that the answer gets in any case. */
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
    const passage: Passage = {
      request,
      response,
      headers,
      path: passed.path,
      body: passed.body,
      outgoing: undefined,
      isClientGone: false,
      isOver: false,
      mayResend: true,
      endpointCount: 0,
    }
    this.#watchClient(passage)
    const answer = await this.#firstAnswer(passage, endpoints)
    if (passage.isClientGone) {
      answer?.destroy()
      return
    }
    if (answer === undefined) {
      const text = `unable to get response from ${passage.endpointCount} endpoint(s)`
      metrics.dropped(method, 'failed_getting_response')
      log.info(text)
      sendMessageResponse(response, 502, passed.access, `httpproxy: ${text}`)
      return
    }
    const status = answer.statusCode ?? 0
    metrics.handled(method, { status, tookMs: performance.now() - startedMs })
    const onBreak = (): void => {
      passage.isOver = true
      response.destroy()
    }
    passBack(answer, response, { access: passed.access, onBreak })
  }

  /** A client that goes away takes its request back: a watch at the member ends too. */
  #watchClient(passage: Passage): void {
    const { request, response } = passage
    response.once('close', () => {
      if (response.writableFinished || passage.isOver) return
      passage.isClientGone = true
      this.#options.log.info('client closed request prematurely', {
        'remote-addr': `${request.socket.remoteAddress ?? ''}:${request.socket.remotePort ?? 0}`,
      })
      passage.outgoing?.destroy()
    })
  }

  async #firstAnswer(
    passage: Passage,
    endpoints: readonly Endpoint[],
  ): Promise<IncomingMessage | undefined> {
    const { metrics, log } = this.#options
    for (const endpoint of endpoints) {
      passage.endpointCount += 1
      try {
        return await this.#send(passage, endpoint, 'may-retry')
      } catch (error) {
        if (passage.isClientGone) return undefined
        metrics.dropped(passage.request.method ?? 'GET', 'failed_sending_request')
        const failure = error instanceof Error ? error : new Error(String(error))
        const text = networkErrorText(failure)
        log.info('failed to direct request', { url: endpoint.text, error: text })
        const { outgoing } = passage
        // A member that closed an idle connection may be healthy.
        if (outgoing === undefined || !isResetOfReusedSocket(outgoing, failure))
          endpoint.markFailed()
        if (!passage.mayResend) return undefined
      }
    }
    return undefined
  }

  #send(
    passage: Passage,
    endpoint: Endpoint,
    retry: 'may-retry' | 'no-retry',
  ): Promise<IncomingMessage> {
    const { request, path, body, headers } = passage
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
      passage.outgoing = outgoing
      this.#limitTimes(outgoing)
      whenConnected(outgoing, () => {
        passage.mayResend = isReadMethod(outgoing.method)
      })
      outgoing.once('response', resolve)
      outgoing.once('error', (error: NodeJS.ErrnoException) => {
        outgoing.on('error', () => undefined)
        const mayRetry = retry === 'may-retry' && passage.mayResend && !passage.isClientGone
        if (mayRetry && isResetOfReusedSocket(outgoing, error))
          this.#send(passage, endpoint, 'no-retry').then(resolve, reject)
        else reject(error)
      })
      outgoing.end(body)
    })
  }

  #limitTimes(outgoing: ClientRequest): void {
    const { readTimeoutMs, writeTimeoutMs } = this.#options
    if (readTimeoutMs > 0)
      outgoing.setTimeout(readTimeoutMs, () => outgoing.destroy(new Error('i/o timeout')))
    if (writeTimeoutMs === 0) return
    outgoing.once('socket', (socket) => {
      let timer: NodeJS.Timeout | undefined
      const begin = (): void => {
        timer = setTimeout(() => outgoing.destroy(new Error('i/o timeout')), writeTimeoutMs)
      }
      // Dialling has a limit of its own.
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

/** Sends head and body on as they come; a body that breaks off breaks off at the client too. */
function passBack(
  answer: IncomingMessage,
  response: ServerResponse,
  { access, onBreak }: Readonly<{ access: HeaderList; onBreak: () => void }>,
): void {
  for (let at = 0; at + 1 < access.length; at += 2)
    response.setHeader(access[at] ?? '', access[at + 1] ?? '')
  for (const [name, value] of headersOf(answer)) {
    const known = name.toLowerCase()
    if (CONNECTION_HEADERS.has(known) || (access.length > 0 && ACCESS_CONTROL.test(known))) continue
    if (known === 'date') response.setHeader(name, value)
    else response.appendHeader(name, value)
  }
  beginResponse(response, answer.statusCode ?? 502, [])
  response.flushHeaders()
  answer.on('error', onBreak)
  answer.once('close', () => {
    if (!answer.complete) onBreak()
  })
  answer.pipe(response)
}
