/**
 * Classifies the web page that caused a request. A browser attaches cookies and client certificates
 * to the requests of any page, and applies CORS neither to WebSockets nor to sending a simple POST.
 * A page whose name an attacker has pointed at this server (DNS rebinding) even has its origin.
 */
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { withoutPort } from '../../base/net/http-access.js'
import { isFromBrowser } from './request/browser.js'
import { isEncrypted, isRead, isWebSocket, requestedHost } from './request/request-facts.js'

/**
 * - `none`: the client is not a browser.
 * - `trusted`: a page of this server, or one whose origin `--cors` names. It may use the
 *   credentials that the browser holds.
 * - `public`: allowed only by `--cors '*'`. It must bring its own credentials.
 * - `foreign`: a page of another origin.
 * - `unknown-host`: a browser that uses plain HTTP and a name that may be rebound.
 */
export type PageOrigin = 'none' | 'trusted' | 'public' | 'foreign' | 'unknown-host'

export interface PageRules {
  /** Origins whose pages may use the server; `*` = all. */
  readonly corsOrigins: readonly string[]
  /** The server's names besides IP addresses and `localhost`, as hosts or URLs; `*` = all. */
  readonly ownHosts?: readonly string[]
}

const authorityOf = (url: string): string => url.replace(/^[a-z]+:\/\//, '').replace(/\/.*/s, '')
const nameOf = (authority: string): string => withoutPort(authority).toLowerCase()
const forwardedHostOf = ({ headers }: IncomingMessage): string | undefined =>
  headers['x-forwarded-host']?.toString().split(',')[0]
const isSentOverTls = (request: IncomingMessage): boolean =>
  isEncrypted(request) || /^(?:https|wss)\b/.test(String(request.headers['x-forwarded-proto']))

/** An origin as `--cors` has it, with a port, and as browsers send it, without a default port. */
export const spellingsOf = (origin: string): readonly string[] => [
  origin,
  origin.toLowerCase().replace(/^(http:.*):80$|^(https:.*):443$/, '$1$2'),
]

function isFromPage(request: IncomingMessage): boolean {
  const { headers } = request
  if (headers['sec-fetch-site'] !== undefined) return true
  const isBrowser = (): boolean => isFromBrowser((name) => headers[name]?.toString())
  // Browsers send an origin with every other method.
  if (!headers.origin) return isRead(request) && isBrowser()
  if (!isWebSocket(request) || isBrowser()) return true
  // Some WebSocket libraries make up an origin from the URL that they connect to, or `localhost`.
  const usual = [headers.host ?? '', forwardedHostOf(request) ?? '', 'localhost'].map(nameOf)
  return !usual.includes(nameOf(authorityOf(headers.origin)))
}

/** Compiles the rules into a function that classifies a request. */
export function pageClassifier(rules: PageRules): (request: IncomingMessage) => PageOrigin {
  const { corsOrigins, ownHosts = [] } = rules
  const listed = new Set(corsOrigins.filter((origin) => origin !== '*').flatMap(spellingsOf))
  const names = new Set(['localhost', ...ownHosts, ...corsOrigins].map(authorityOf).map(nameOf))
  const isOwnName = (authority: string): boolean =>
    names.has('*') || names.has(nameOf(authority)) || isIP(nameOf(authority)) !== 0

  function isOwnPage(request: IncomingMessage): boolean {
    const { origin, host, 'sec-fetch-site': site, 'sec-fetch-mode': mode } = request.headers
    // A link may lead here from any page, which cannot read the response.
    if (mode === 'navigate' && isRead(request)) return true
    if (site !== undefined) return site === 'same-origin' || site === 'none'
    if (origin === undefined) return true
    const authority = authorityOf(origin)
    if (authority !== host && authority !== forwardedHostOf(request)) return false
    // A certificate has proved the name of an HTTPS page. Anyone on the network can supply others.
    return origin.startsWith('https:') || (!isSentOverTls(request) && isOwnName(authority))
  }

  return (request) => {
    if (!isFromPage(request)) return 'none'
    if (listed.has(request.headers.origin ?? '')) return 'trusted'
    // Over TLS, the certificate proves the name.
    if (!isEncrypted(request) && !isOwnName(requestedHost(request) ?? '')) return 'unknown-host'
    if (isOwnPage(request)) return 'trusted'
    return corsOrigins.includes('*') ? 'public' : 'foreign'
  }
}
