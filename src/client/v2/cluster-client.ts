/** The client of the v2 API: asks one endpoint after the other, and fails as Go's client does. */
import { type IncomingHttpHeaders, request, STATUS_CODES } from 'node:http'
import { escapePath } from '../../net/http1/go-path.js'
import { readWhole } from '../../net/http1/read-body.js'
import { isReadMethod, whenConnected } from '../../net/http1/resend.js'
import { setTimeout } from '../../platform/timers.js'
import { callErrorText, isTlsFailure, type Route } from './http-route.js'

/** One request to any endpoint of the cluster. */
export interface V2Ask {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE'
  /** Behind the endpoint's own path; not escaped yet. */
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  /** A form as fields, or JSON as text. */
  readonly body?: Readonly<Record<string, string>> | string
  /** Waits for an event as long as it takes. */
  readonly isWait?: boolean
  /** Only one endpoint is tried, even if it is unreachable, as in Go's client. */
  readonly isOneShot?: boolean
  /** Ends the request early. */
  readonly signal?: AbortSignal | undefined
  /** `onRequest` does not get it. */
  readonly isQuiet?: boolean
  /** Called when the request can reach a server. */
  readonly onConnected?: () => void
}

export interface V2Reply {
  readonly status: number
  readonly body: string
  /** X-Etcd-Index; 0 when there is none. */
  readonly index: number
  /** In hex; '' when the server does not say. */
  readonly clusterId: string
}

/** The server said no, in its own words or as etcd's client prints it. */
export class V2Refusal extends Error {
  override readonly name = 'V2Refusal'
  /** Of an answer about keys; undefined = none, or what answers is no etcd. */
  readonly code: number | undefined

  constructor(message: string, code?: number, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

/** A request that got no answer. */
export class NoReply extends Error {
  override readonly name = 'NoReply'
  /** No connection, or none in time; TLS that one side refuses; a member that does not serve. */
  readonly why: 'connection' | 'tls' | 'member'
  /** The causes, one a line, once every endpoint was tried; '' when the request ended before. */
  readonly detail: string

  constructor(why: NoReply['why'], message: string, detail = '') {
    super(message)
    this.why = why
    this.detail = detail
  }

  static from(error: NodeJS.ErrnoException): NoReply {
    const isNetwork = ['connect', 'read', 'getaddrinfo'].includes(error.syscall ?? '')
    const why = isTlsFailure(error) ? 'tls' : isNetwork ? 'connection' : 'member'
    return new NoReply(why, callErrorText(error))
  }
}

export interface ClusterClientOptions {
  readonly endpoints: readonly string[]
  /** For one request to one endpoint, until the header of its answer, ms. Default: no limit. */
  readonly timeoutMs?: number
  /** For a whole call that is no wait, ms; 0 = no limit. */
  readonly totalTimeoutMs: number
  readonly credentials?: { readonly username: string; readonly password: string } | undefined
  readonly route: Route
  /** Default: ANSWER_BYTES_MAX. */
  readonly answerBytesMax?: number
  /** Gets each request to any endpoint before it is sent. */
  readonly onRequest?: ((request: SentRequest) => void) | undefined
}

export interface SentRequest {
  readonly method: string
  readonly url: URL
  readonly body: string | undefined
}

/** A tree in JSON; the v2 store keeps all of it in memory as well. */
const ANSWER_BYTES_MAX = 512 * 1024 * 1024
const REDIRECTS_MAX = 10
/** The longest that Node.js waits, ms: almost 25 days. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/** As Go encodes a query or form, with the keys in order. */
function encodeForm(fields: Readonly<Record<string, string>>): string {
  const form = new URLSearchParams(fields)
  form.sort()
  return form.toString().replaceAll('*', '%2A').replaceAll('%7E', '~')
}

function urlOf(endpoint: string, { path, query }: V2Ask): URL {
  const scheme = /^([a-z][a-z0-9+.-]*):/i.exec(endpoint)?.[1] ?? ''
  if (!/^(?:https?|unixs?)$/i.test(scheme)) {
    throw new NoReply('member', `unsupported protocol scheme ${JSON.stringify(scheme)}`)
  }
  const url = new URL(endpoint)
  url.pathname = url.pathname.replace(/\/$/, '') + escapePath(path)
  url.search = encodeForm({ ...Object.fromEntries(url.searchParams), ...query })
  return url
}

function redirectOf({ location }: IncomingHttpHeaders, from: URL): URL {
  if (location === undefined) throw new NoReply('member', 'location header not set')
  if (URL.canParse(location, from.href)) return new URL(location, from)
  throw new NoReply('member', `location header not valid URL: ${location}`)
}

export class ClusterClient {
  readonly #options: ClusterClientOptions
  #endpoints: readonly string[] = []
  /** The place of the endpoint that is asked first, modulo their count. */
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

  /** Begins with a random one, so that not all clients of a cluster ask the same member. */
  setEndpoints(endpoints: readonly string[]): void {
    const inOrder = (urls: readonly string[]): string => JSON.stringify([...urls].sort())
    if (inOrder(endpoints) === inOrder(this.#endpoints)) return
    this.#endpoints = endpoints
    this.#first = Math.floor(Math.random() * endpoints.length)
  }

  /**
   * Throws a NoReply when no endpoint responds. A write fails over only while no connection was
   * established: after a timeout, a reset or a 5xx status it may have been applied.
   */
  async ask(ask: V2Ask): Promise<V2Reply> {
    const { totalTimeoutMs } = this.#options
    const isLimited = ask.isWait !== true && totalTimeoutMs > 0
    const limitMs = Math.min(Math.ceil(totalTimeoutMs), TIMEOUT_MS_MAX)
    const signal = isLimited ? AbortSignal.timeout(limitMs) : ask.signal
    const endpoints = this.#endpoints
    const first = this.#first
    const failures: NoReply[] = []
    let mayResend = true
    const onConnected = (): void => {
      mayResend = isReadMethod(ask.method)
    }
    const tracked = { ...ask, onConnected }
    for (let at = first; at < first + endpoints.length && mayResend; at += 1) {
      try {
        const reply = await this.askAt(endpoints[at % endpoints.length] ?? '', tracked, signal)
        this.#first = at
        return reply
      } catch (error) {
        this.#first = at + 1
        if (signal?.aborted === true) throw new NoReply('connection', 'context deadline exceeded')
        if (ask.isOneShot === true || !(error instanceof NoReply)) throw error
        failures.push(error)
      }
    }
    const lines = failures.map(({ message }, at) => `error #${at}: ${message}\n`)
    const message = 'client: etcd cluster is unavailable or misconfigured'
    const reasons = failures.map(({ why }) => why)
    const why = (['tls', 'member'] as const).find((one) => reasons.includes(one)) ?? 'connection'
    throw new NoReply(why, [message, ...lines].join('; '), lines.join(''))
  }

  /** Asks this endpoint alone. Throws a NoReply when it does not answer. */
  async askAt(endpoint: string, ask: V2Ask, signal = ask.signal): Promise<V2Reply> {
    let url = urlOf(endpoint, ask)
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects += 1) {
      const { status, headers, body } = await this.#send(url, endpoint, { ...ask, signal })
      if (status >= 500) throw new NoReply('member', serverErrorText(endpoint, status))
      if (status < 300 || status >= 400) {
        const clusterId = String(headers['x-etcd-cluster-id'] ?? '')
        return { status, body, index: Number(headers['x-etcd-index'] ?? 0), clusterId }
      }
      url = redirectOf(headers, url)
    }
    throw new NoReply('member', 'client: too many redirects')
  }

  /** Resolves to the whole answer; rejects with a NoReply. */
  #send(
    url: URL,
    endpoint: string,
    { method, body: given, isWait, isQuiet, signal, onConnected }: V2Ask,
  ): Promise<{ status: number; headers: IncomingHttpHeaders; body: string }> {
    const { answerBytesMax = ANSWER_BYTES_MAX, credentials, timeoutMs = 0 } = this.#options
    const isForm = typeof given === 'object'
    const body = isForm ? encodeForm(given) : given
    const type = isForm ? 'application/x-www-form-urlencoded' : 'application/json'
    if (isQuiet !== true) this.#options.onRequest?.({ method, url, body })
    return new Promise((resolve, reject) => {
      const way = this.#options.route(url)
      const content = body === undefined ? {} : { 'content-type': type }
      const sent = request({
        ...way,
        ...(signal && { signal }),
        method,
        headers: { host: url.host, ...content, ...way.headers },
        auth: credentials && `${credentials.username}:${credentials.password}`,
      })
      if (onConnected !== undefined) whenConnected(sent, onConnected)
      const late = `client: endpoint ${endpoint} exceeded header timeout`
      const isLimited = isWait !== true && timeoutMs > 0
      const end = (): unknown => sent.destroy(new Error(late))
      const timer = isLimited ? setTimeout(end, timeoutMs) : undefined
      const fail = (error: Error): void => {
        clearTimeout(timer)
        reject(NoReply.from(error))
        sent.destroy()
      }
      sent.on('error', fail)
      sent.on('response', (response) => {
        clearTimeout(timer)
        const { statusCode: status = 0, headers } = response
        readWhole(response, answerBytesMax).then(
          (bytes) => resolve({ status, headers, body: bytes.toString() }),
          fail,
        )
      })
      sent.end(body)
    })
  }
}

function serverErrorText(endpoint: string, status: number): string {
  const isLeaderless = status === 500 || status === 503
  const other = `returns server error [${STATUS_CODES[status] ?? ''}]`
  return `client: etcd member ${endpoint} ${isLeaderless ? 'has no leader' : other}`
}
