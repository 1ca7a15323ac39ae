import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { isGatewayPath, serveWebSocket } from '../../api/gateway/web-sockets.js'
import {
  borrowsCertificate,
  ORIGIN_REJECTED,
  type OriginRules,
  pageOriginOf,
} from '../../net/http1/page-origin.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { type HeaderList, sendTextResponse } from '../../net/http1/response/send.js'
import { detachConnection } from '../../net/http1/serial-server.js'

interface WebSocketUpgradeOptions {
  /** Serves the calls that WebSockets carry. */
  readonly serve: (socket: Duplex) => void
  readonly openAnswers: OpenResponses
  readonly messageBytesMax: number
  readonly originRules: OriginRules
  /** The CORS headers for a request; undefined if its host is not allowed. */
  readonly accessOf: (request: IncomingMessage) => HeaderList | undefined
}

/**
 * Returns a request handler that serves WebSocket upgrades, and returns false for other requests.
 * A server that listened for `upgrade` would not read the body of a request that merely offers one,
 * as every request of Java's HTTP client does.
 */
export function webSocketUpgrader(options: WebSocketUpgradeOptions) {
  const { serve, openAnswers, messageBytesMax, originRules, accessOf } = options
  return (request: IncomingMessage, response: ServerResponse): boolean => {
    const { socket, headers, url = '' } = request
    if (headers.upgrade?.toLowerCase() !== 'websocket' || !isGatewayPath(url)) return false
    if (!/\bupgrade\b/i.test(headers.connection ?? '') || !accessOf(request)) return false
    if (isOriginAllowed(request, originRules)) {
      openAnswers.addWebSocket(socket)
      const maySendCookies = pageOriginOf(request, originRules.corsOrigins) === 'trusted'
      const head = detachConnection(socket)
      serveWebSocket({ request, socket, head, messageBytesMax, maySendCookies, serve })
    } else {
      response.shouldKeepAlive = false
      sendTextResponse(response, 403, [], ORIGIN_REJECTED)
    }
    return true
  }
}

/** Authorization schemes that browsers add automatically, whichever page opens the WebSocket. */
const ADDED_BY_BROWSERS = /^(?:basic|digest|negotiate|ntlm) /i

/**
 * Browsers do not apply CORS to WebSockets, so the server must. A page that only `*` allows may not
 * use the browser's client certificate, or the credentials that its user gave to a reverse proxy.
 */
function isOriginAllowed(request: IncomingMessage, rules: OriginRules): boolean {
  const origin = pageOriginOf(request, rules.corsOrigins)
  if (origin !== 'public') return origin === 'trusted'
  const { authorization = '' } = request.headers
  return !ADDED_BY_BROWSERS.test(authorization) && !borrowsCertificate(request, rules)
}
