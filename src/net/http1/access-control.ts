/** The access step, which every HTTP request passes before it reaches a handler. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  createHttpAccess,
  type HttpAccess,
  type HttpAccessOptions,
  withoutPort,
} from '../../base/net/http-access.js'
import { pageOriginOf } from './page-origin.js'
import { type HeaderList, sendResponse, sendTextResponse } from './response/send.js'

export interface AccessRules extends Omit<HttpAccessOptions, 'isSecure'> {
  /** Whether every TLS connection has presented a client certificate. Default: false. */
  readonly requiresCertificates?: boolean
}

const ORIGIN_REJECTED = 'cross-origin request rejected: add the origin of this web page to --cors'
/** Authorization schemes that browsers add automatically, whichever page opens a WebSocket. */
const ADDED_BY_BROWSERS = /^(?:basic|digest|negotiate|ntlm) /i

/** Whether the request arrived over TLS. */
export const isEncrypted = ({ socket }: IncomingMessage): boolean =>
  'encrypted' in socket && socket.encrypted === true

/**
 * The host that a request addresses. An absolute request target takes precedence over the Host
 * header (RFC 9112 3.2.2).
 */
function requestedHost({ url = '', headers }: IncomingMessage): string | undefined {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/?#]*)/i.exec(url)?.[1]
  return authority === undefined ? headers.host : authority.replace(/^.*@/, '')
}

/** Whether the request is a WebSocket handshake. */
export const isWebSocket = ({ headers }: IncomingMessage): boolean =>
  headers.upgrade?.toLowerCase() === 'websocket' && /\bupgrade\b/i.test(headers.connection ?? '')

/** Applies the CORS, origin and host rules of a listener. */
export class AccessControl {
  readonly #rules: AccessRules
  readonly #onRejectedHost: ((host: string) => void) | undefined
  readonly #plain: HttpAccess
  readonly #secure: HttpAccess

  constructor(rules: AccessRules, onRejectedHost?: (host: string) => void) {
    this.#rules = rules
    this.#onRejectedHost = onRejectedHost
    this.#plain = createHttpAccess({ ...rules, isSecure: false })
    this.#secure = createHttpAccess({ ...rules, isSecure: true })
  }

  /** Returns the CORS headers for the response, or rejects the request and returns undefined. */
  check(request: IncomingMessage, response: ServerResponse): HeaderList | undefined {
    if (!this.#isPageAllowed(request)) {
      if (isWebSocket(request)) response.shouldKeepAlive = false
      sendTextResponse(response, 403, [], ORIGIN_REJECTED)
      return undefined
    }
    const requested = requestedHost(request)
    const access = isEncrypted(request) ? this.#secure : this.#plain
    const headers = access(requested, request.headers.origin)
    if (headers === undefined) {
      const host = withoutPort(requested ?? '')
      this.#onRejectedHost?.(host)
      sendTextResponse(response, 421, [], misdirected(host))
    }
    return headers
  }

  /** Like `check`, but also responds to OPTIONS requests, as etcd's client port does. */
  admit(request: IncomingMessage, response: ServerResponse): HeaderList | undefined {
    const headers = this.check(request, response)
    if (headers === undefined || request.method !== 'OPTIONS') return headers
    sendResponse(response, 200, headers, '')
    return undefined
  }

  /** The rules for the fast path, which leaves a request to `admit` if they return undefined. */
  forFastPath(isSecure: boolean): HttpAccess {
    if (!isSecure) return this.#plain
    if (this.#rules.requiresCertificates !== true) return this.#secure
    return (host, origin) => (origin === undefined ? this.#secure(host, origin) : undefined)
  }

  /** Whether the request may use the credentials that a browser holds, such as cookies. */
  isTrusted(request: IncomingMessage): boolean {
    return pageOriginOf(request, this.#rules.corsOrigins) === 'trusted'
  }

  /**
   * Browsers do not apply CORS to WebSockets, so the server must. A page that only `*` allows may
   * not use the browser's client certificate, or the credentials that its user gave to a reverse
   * proxy.
   */
  #isPageAllowed(request: IncomingMessage): boolean {
    const origin = pageOriginOf(request, this.#rules.corsOrigins)
    if (origin === 'trusted') return true
    if (this.#rules.requiresCertificates === true && isEncrypted(request)) return false
    if (!isWebSocket(request)) return true
    return origin === 'public' && !ADDED_BY_BROWSERS.test(request.headers.authorization ?? '')
  }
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
