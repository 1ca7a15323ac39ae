/** The access step, which every HTTP request passes before it reaches a handler. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createHttpAccess, type HttpAccess, withoutPort } from '../../base/net/http-access.js'
import type { Log } from '../../ports/log.js'
import { type PageOrigin, type PageRules, pageClassifier, spellingsOf } from './page-origin.js'
import { isEncrypted, isProbe, isWebSocket, requestedHost } from './request/request-facts.js'
import { type HeaderList, sendResponse, sendTextResponse } from './response/send.js'

export interface AccessRules extends PageRules {
  /** The only hosts that any client may address over plain HTTP. Default, empty or `*`: all. */
  readonly hostWhitelist?: readonly string[]
  /** Whether every TLS connection has presented a client certificate. Default: false. */
  readonly requiresCertificates?: boolean
  /** For a server without `--cors`: the flag that sets `ownHosts`. */
  readonly hostFlag?: string
}

/** Authorization schemes that browsers add automatically, whichever page opens a WebSocket. */
const ADDED_BY_BROWSERS = /^(?:basic|digest|negotiate|ntlm) /i

/** The same rejection is logged once per interval, ms, and at most `LOGGED_MAX` different ones. */
const LOG_INTERVAL_MS = 60_000
const LOGGED_MAX = 10
/** Logged values are cut to this length, because a client chooses them. */
const LOGGED_LENGTH_MAX = 512

/** Applies the CORS, origin and host rules of a listener. */
export class AccessControl {
  readonly #rules: AccessRules
  readonly #log: Pick<Log, 'warn'> | undefined
  readonly #pageOf: (request: IncomingMessage) => PageOrigin
  readonly #plain: HttpAccess
  readonly #secure: HttpAccess
  /** The lines that were logged since `#loggedSinceMs`. */
  readonly #logged = new Set<string>()
  #loggedSinceMs = Number.NEGATIVE_INFINITY

  constructor(rules: AccessRules, log?: Pick<Log, 'warn'>) {
    const { hostWhitelist = [] } = rules
    const corsOrigins = rules.corsOrigins.flatMap(spellingsOf)
    this.#rules = rules
    this.#log = log
    this.#pageOf = pageClassifier(rules)
    this.#plain = createHttpAccess({ corsOrigins, hostWhitelist, isSecure: false })
    this.#secure = createHttpAccess({ corsOrigins, hostWhitelist, isSecure: true })
  }

  /** Returns the CORS headers for the response, or rejects the request and returns undefined. */
  check(request: IncomingMessage, response: ServerResponse): HeaderList | undefined {
    const requested = requestedHost(request)
    const access = isEncrypted(request) ? this.#secure : this.#plain
    const headers = access(requested, request.headers.origin)
    if (headers === undefined) {
      const host = withoutPort(requested ?? '')
      this.#warn('rejecting HTTP request to prevent DNS rebinding attacks', { host })
      sendTextResponse(response, 421, [], misdirected(host))
      return undefined
    }
    const page = this.#pageOf(request)
    if (!this.#isAllowed(page, request)) {
      // Without CORS headers, a page of another origin cannot read the response.
      if (isProbe(request)) return []
      const error = pageRejection(page, request, this.#rules.hostFlag)
      // A browser shows the page only a network error.
      const { origin = '' } = request.headers
      this.#warn('rejected a request of a web page', { origin, host: requested ?? '', error })
      if (isWebSocket(request)) response.shouldKeepAlive = false
      sendTextResponse(response, 403, [], error)
      return undefined
    }
    // Without `--cors`, programs get etcd's headers for `*`. A browser must not: it would let any
    // page read the response from its cache.
    return page !== 'none' && this.#rules.corsOrigins.length === 0 ? [] : headers
  }

  /** Like `check`, but also responds to OPTIONS requests, as etcd's client port does. */
  admit(request: IncomingMessage, response: ServerResponse): HeaderList | undefined {
    const headers = this.check(request, response)
    if (headers === undefined || request.method !== 'OPTIONS') return headers
    sendResponse(response, 200, headers, '')
    return undefined
  }

  /** The rules for the fast path, which leaves browsers and rejected hosts to `admit`. */
  forFastPath(isSecure: boolean): HttpAccess {
    return isSecure ? this.#secure : this.#plain
  }

  /** Whether an admitted request may use the credentials that a browser holds, such as cookies. */
  isTrusted(request: IncomingMessage): boolean {
    return this.#pageOf(request) !== 'public'
  }

  #warn(message: string, given: Readonly<Record<string, string>>): void {
    const nowMs = performance.now()
    if (nowMs - this.#loggedSinceMs >= LOG_INTERVAL_MS) {
      this.#logged.clear()
      this.#loggedSinceMs = nowMs
    }
    const fields = Object.fromEntries(
      Object.entries(given).map(([name, value]) => [name, value.slice(0, LOGGED_LENGTH_MAX)]),
    )
    const line = JSON.stringify(fields)
    if (this.#logged.size >= LOGGED_MAX || this.#logged.has(line)) return
    this.#logged.add(line)
    this.#log?.warn(message, fields)
  }

  /**
   * A page that only `*` allows may not use the browser's client certificate, or the credentials
   * that its user gave to a reverse proxy.
   */
  #isAllowed(page: PageOrigin, request: IncomingMessage): boolean {
    if (page !== 'public') return page === 'none' || page === 'trusted'
    if (this.#rules.requiresCertificates === true && isEncrypted(request)) return false
    return !isWebSocket(request) || !ADDED_BY_BROWSERS.test(request.headers.authorization ?? '')
  }
}

/**
 * Names the flag that allows a page. It suggests `--cors` for an unknown host too, because
 * `--host-whitelist` would reject the programs that use other names.
 */
function pageRejection(page: PageOrigin, request: IncomingMessage, hostFlag?: string): string {
  const { origin, 'sec-fetch-site': site } = request.headers
  if (page !== 'unknown-host') {
    if (hostFlag !== undefined) return 'cross-origin request rejected'
    return `cross-origin request rejected: allow the origin of this web page with ${corsFlag(origin)}`
  }
  const host = requestedHost(request) ?? ''
  // Browsers send `Sec-Fetch-Site` to a name only over HTTPS, which a proxy has then terminated.
  const own = `${site === undefined ? 'http' : 'https'}://${host}`
  return (
    `browser request rejected to prevent DNS rebinding: ${JSON.stringify(withoutPort(host))} is ` +
    'not a known name of this server. Use its IP address, or restart it with ' +
    (hostFlag === undefined ? corsFlag(origin ?? own) : `this name in ${hostFlag}`)
  )
}

/** `--cors` with the value that allows an origin. It cannot list `null` or a browser extension. */
function corsFlag(origin = ''): string {
  if (!/^https?:\/\/[\w.:[\]-]+$/.test(origin)) return "--cors='*', which allows every page"
  if (/:\d+$/.test(origin)) return `--cors=${origin}`
  return `--cors=${origin}:${origin.startsWith('https:') ? 443 : 80}`
}

function misdirected(host: string): string {
  return `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${JSON.stringify(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`
}
