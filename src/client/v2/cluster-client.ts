/** The v2 API client: fails over between endpoints, and reports errors like Go's client. */

import { type IncomingHttpHeaders, request, STATUS_CODES } from 'node:http'
import { HIDDEN_HEADER } from '../../base/v2/hidden-keys.js'
import { type BufferedResponse, sendBuffered } from '../../net/http1/buffered-request.js'
import { escapePath } from '../../net/http1/request/go-path.js'
import { isReadMethod, whenConnected } from '../../net/http1/resend.js'
import { type DialUrl, parseDialUrl } from '../../net/peer/http/dial-url.js'
import { setTimeout } from '../../platform/timers.js'
import { callErrorText, isTlsFailure, type Route } from './http-route.js'

/** One request to any endpoint of the cluster. */
export interface V2HttpRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** Appended to the endpoint's path. Not yet escaped. */
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  /** Form fields, or a JSON string. */
  readonly body?: Readonly<Record<string, string>> | string
  /** A long poll, which has no timeout. */
  readonly isWait?: boolean
  /** Only one endpoint is tried, even if it is unreachable, as in Go's client. */
  readonly isOneShot?: boolean
  /** Cancels the request. */
  readonly signal?: AbortSignal | undefined
  /** Do not pass the request to `onRequest`. */
  readonly isQuiet?: boolean
  /** Called when the request can reach a server. */
  readonly onConnected?: () => void
}

export interface V2Reply {
  readonly status: number
  readonly body: string
  /** X-Etcd-Index; 0 when there is none. */
  readonly index: number
  /** In hex; '' if the server does not send it. */
  readonly clusterId: string
  /** Whether the server confirms that a listing includes hidden keys. */
  readonly hasHiddenKeys?: boolean
}

/** The server rejected the request. The message is the server's, or that of etcd's client. */
export class V2Rejection extends Error {
  override readonly name = 'V2Rejection'
  /** The error code of a keys response. Undefined if there is none, or the server is not etcd. */
  readonly code: number | undefined

  constructor(message: string, code?: number, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

/** A request that got no response. */
export class V2Unavailable extends Error {
  override readonly name = 'V2Unavailable'
  /** A failed or timed-out connection, a failed TLS handshake, or a member that is unavailable. */
  readonly why: 'connection' | 'tls' | 'member'
  /** The causes, one per line, if every endpoint was tried; otherwise ''. */
  readonly detail: string

  constructor(why: V2Unavailable['why'], message: string, detail = '') {
    super(message)
    this.why = why
    this.detail = detail
  }

  static from(error: NodeJS.ErrnoException): V2Unavailable {
    const isNetwork = ['connect', 'read', 'getaddrinfo'].includes(error.syscall ?? '')
    const why = isTlsFailure(error) ? 'tls' : isNetwork ? 'connection' : 'member'
    return new V2Unavailable(why, callErrorText(error))
  }
}

export interface ClusterClientOptions {
  readonly endpoints: readonly string[]
  /** Timeout of one request to one endpoint, until its response header. Default: none. */
  readonly timeoutMs?: number
  /** Timeout of a whole call, except long polls. 0 = none. */
  readonly totalTimeoutMs: number
  readonly credentials?: { readonly username: string; readonly password: string } | undefined
  readonly route: Route
  /** Default: RESPONSE_BYTES_MAX. */
  readonly responseBytesMax?: number
  /** Called before each request is sent. */
  readonly onRequest?: ((request: SentRequest) => void) | undefined
}

export interface SentRequest {
  readonly method: string
  readonly url: DialUrl
  readonly body: string | undefined
}

/** Enough for a whole tree as JSON, which the v2 store also keeps in memory. */
const RESPONSE_BYTES_MAX = 512 * 1024 * 1024
const REDIRECTS_MAX = 10
/** The longest delay that a Node.js timer supports: almost 25 days. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** Encodes a query or a form as Go does, with sorted keys. */
function encodeForm(fields: Readonly<Record<string, string>>): string {
  const form = new URLSearchParams(fields)
  form.sort()
  return form.toString().replaceAll('*', '%2A').replaceAll('%7E', '~')
}

function urlOf(endpoint: string, { path, query }: V2HttpRequest): DialUrl {
  const url = parseDialUrl(endpoint)
  if (url.problem !== undefined) throw new V2Unavailable('member', url.problem)
  const form = encodeForm({ ...Object.fromEntries(new URLSearchParams(url.search)), ...query })
  return withTarget(url, url.pathname.replace(/\/$/, '') + escapePath(path), form && `?${form}`)
}

function withTarget(url: DialUrl, pathname: string, search: string): DialUrl {
  return { ...url, pathname, search, href: `${url.protocol}//${url.host}${pathname}${search}` }
}

function redirectOf({ location }: IncomingHttpHeaders, from: DialUrl): DialUrl {
  if (location === undefined) throw new V2Unavailable('member', 'location header not set')
  // `URL` resolves only the path and the query, because it rejects some valid hosts.
  const [origin = ''] = /^(?:[a-z][a-z0-9+.-]*:)?\/\/[^/?#]*/i.exec(location) ?? []
  const server = origin === '' ? from : parseDialUrl(origin.replace(/^(?=\/)/, from.protocol))
  const base = `http://unused${origin === '' ? from.pathname : ''}`
  const target = URL.parse(location.slice(origin.length), base)
  if (target !== null && server.problem === undefined)
    return withTarget(server, target.pathname, target.search)
  throw new V2Unavailable('member', `location header not valid URL: ${location}`)
}

export class ClusterClient {
  readonly #options: ClusterClientOptions
  #endpoints: readonly string[] = []
  /** The index of the endpoint to try first, modulo the number of endpoints. */
  #first = 0

  constructor(options: ClusterClientOptions) {
    this.#options = options
    this.setEndpoints(options.endpoints)
  }

  get endpoints(): readonly string[] {
    return this.#endpoints
  }

  get credentials(): ClusterClientOptions['credentials'] {
    return this.#options.credentials
  }

  /** Starts at a random endpoint, to spread clients over the members. */
  setEndpoints(endpoints: readonly string[]): void {
    const inOrder = (urls: readonly string[]): string => JSON.stringify([...urls].sort())
    if (inOrder(endpoints) === inOrder(this.#endpoints)) return
    this.#endpoints = endpoints
    this.#first = Math.floor(Math.random() * endpoints.length)
  }

  /**
   * Throws a V2Unavailable if no endpoint responds. A write fails over only while no connection was
   * established: after a timeout, a reset or a 5xx status it may have been applied.
   */
  async send(ask: V2HttpRequest): Promise<V2Reply> {
    const { totalTimeoutMs } = this.#options
    const isLimited = ask.isWait !== true && totalTimeoutMs > 0
    const limitMs = Math.min(Math.ceil(totalTimeoutMs), TIMEOUT_MS_MAX)
    const signal = isLimited ? AbortSignal.timeout(limitMs) : ask.signal
    const endpoints = this.#endpoints
    const first = this.#first
    const failures: V2Unavailable[] = []
    let mayResend = true
    const onConnected = (): void => {
      mayResend = isReadMethod(ask.method)
    }
    const tracked = { ...ask, onConnected }
    for (let at = first; at < first + endpoints.length && mayResend; at += 1) {
      try {
        const reply = await this.sendTo(endpoints[at % endpoints.length] ?? '', tracked, signal)
        this.#first = at
        return reply
      } catch (error) {
        this.#first = at + 1
        if (signal?.aborted === true)
          throw new V2Unavailable('connection', 'context deadline exceeded')
        if (ask.isOneShot === true || !(error instanceof V2Unavailable)) throw error
        failures.push(error)
      }
    }
    const lines = failures.map(({ message }, at) => `error #${at}: ${message}\n`)
    const message = 'client: etcd cluster is unavailable or misconfigured'
    const reasons = failures.map(({ why }) => why)
    const why = (['tls', 'member'] as const).find((one) => reasons.includes(one)) ?? 'connection'
    throw new V2Unavailable(why, [message, ...lines].join('; '), lines.join(''))
  }

  /** Sends the request to this endpoint only. Throws a V2Unavailable if it does not respond. */
  async sendTo(endpoint: string, ask: V2HttpRequest, signal = ask.signal): Promise<V2Reply> {
    let url = urlOf(endpoint, ask)
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects += 1) {
      const { status, headers, body } = await this.#send(url, endpoint, { ...ask, signal })
      if (status >= 500) throw new V2Unavailable('member', serverErrorText(endpoint, status))
      if (status < 300 || status >= 400) {
        const clusterId = String(headers['x-etcd-cluster-id'] ?? '')
        const index = Number(headers['x-etcd-index'] ?? 0)
        const hidden = HIDDEN_HEADER.toLowerCase() in headers && { hasHiddenKeys: true }
        return { status, body: body.toString(), index, clusterId, ...hidden }
      }
      url = redirectOf(headers, url)
    }
    throw new V2Unavailable('member', 'client: too many redirects')
  }

  /** Resolves to the complete response. Rejects with a V2Unavailable. */
  async #send(
    url: DialUrl,
    endpoint: string,
    { method, body: given, isWait, isQuiet, signal, onConnected }: V2HttpRequest,
  ): Promise<BufferedResponse> {
    const { responseBytesMax = RESPONSE_BYTES_MAX, credentials, timeoutMs = 0 } = this.#options
    const isForm = typeof given === 'object'
    const body = isForm ? encodeForm(given) : given
    const type = isForm ? 'application/x-www-form-urlencoded' : 'application/json'
    if (isQuiet !== true) this.#options.onRequest?.({ method, url, body })
    const routeOptions = this.#options.route(url)
    const content = body === undefined ? {} : { 'content-type': type }
    const sent = request({
      ...routeOptions,
      ...(signal && { signal }),
      method,
      headers: { host: url.host, ...content, ...routeOptions.headers },
      auth: credentials && `${credentials.username}:${credentials.password}`,
    })
    if (onConnected !== undefined) whenConnected(sent, onConnected)
    const late = `client: endpoint ${endpoint} exceeded header timeout`
    const isLimited = isWait !== true && timeoutMs > 0
    const end = (): unknown => sent.destroy(new Error(late))
    const timer = isLimited ? setTimeout(end, timeoutMs) : undefined
    sent.once('response', () => clearTimeout(timer))
    return sendBuffered(sent, responseBytesMax, body).catch((error: Error) => {
      clearTimeout(timer)
      throw V2Unavailable.from(error)
    })
  }
}

function serverErrorText(endpoint: string, status: number): string {
  const isLeaderless = status === 500 || status === 503
  const other = `returns server error [${STATUS_CODES[status] ?? ''}]`
  return `client: etcd member ${endpoint} ${isLeaderless ? 'has no leader' : other}`
}
