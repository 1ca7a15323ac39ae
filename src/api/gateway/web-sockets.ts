/**
 * The JSON gateway over WebSockets, which etcd offers because browsers cannot stream in both
 * directions over HTTP. Each incoming message is a request; each response line becomes a message.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { ETCD_AUTHORIZATION } from '../../net/http1/request/etcd-authorization.js'
import { memoryOf } from '../../net/http1/request/request-memory.js'
import { acceptWebSocket, type WebSocketUpgrade } from '../../net/http1/web-socket.js'
import { setInterval } from '../../platform/timers.js'
import { WebSocketExchange, type WebSocketExchangeOptions } from './web-socket-exchange.js'

const TOKEN_PROTOCOL = 'Bearer'
/**
 * The console's subprotocol, passed on as the header of the same name. It leaves `Authorization` to
 * a reverse proxy, and takes precedence over a cookie, which may belong to another application
 * behind the same proxy.
 */
const CONSOLE_PROTOCOL = 'Etcd-Authorization'
/** Proxies close idle connections, most of them after a minute. */
const PING_MS = 25_000
const TOKEN_COOKIE = /(?:^|;) *token="?([^";]*)/

interface WebSocketCall extends WebSocketUpgrade, Pick<WebSocketExchangeOptions, 'method'> {
  /** Whether the request's origin may authenticate with a cookie. */
  readonly maySendCookies: boolean
}

/** Completes the handshake and calls `serve`, or responds with 400. */
export function serveWebSocket(
  call: WebSocketCall,
  serve: (exchange: WebSocketExchange) => void,
): void {
  const { request, socket, method } = call
  const credentials = credentialsOf(request, call.maySendCookies)
  const offered = protocolsOf(request)
  // Browsers close the connection if the response names a subprotocol that they did not offer.
  const protocol = [CONSOLE_PROTOCOL, TOKEN_PROTOCOL].find((name) => offered.includes(name))
  acceptWebSocket(call, protocol, (webSocket) => {
    const memory = memoryOf(request)
    const exchange = new WebSocketExchange({ webSocket, socket, credentials, memory, method })
    const pings = setInterval(() => webSocket.ping(), PING_MS)
    exchange.onClose(() => clearInterval(pings))
    serve(exchange)
  })
}

const protocolsOf = ({ headers }: IncomingMessage): readonly string[] =>
  (headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim())

/** The entry after `protocol` in the subprotocol list; `undefined` if it was not offered. */
function valueAfter(protocol: string, request: IncomingMessage): string | undefined {
  const protocols = protocolsOf(request)
  const at = protocols.indexOf(protocol)
  return at < 0 ? undefined : (protocols[at + 1] ?? '')
}

/**
 * A browser cannot set headers on a WebSocket. It sends its token in a cookie, or in the
 * subprotocol list after `Bearer`. As in etcd, the cookie takes precedence.
 */
function authorizationOf(request: IncomingMessage, maySendCookies: boolean): string | undefined {
  const { cookie = '', authorization } = request.headers
  const [, inCookie] = (maySendCookies && TOKEN_COOKIE.exec(cookie)) || []
  if (inCookie !== undefined) return `Bearer ${inCookie}`
  const token = valueAfter(TOKEN_PROTOCOL, request)
  return token === undefined ? authorization : `Bearer ${token}`
}

/** The credentials as the headers of an HTTP request. No other header applies to the call. */
function credentialsOf(request: IncomingMessage, maySendCookies: boolean): IncomingHttpHeaders {
  return {
    authorization: authorizationOf(request, maySendCookies)?.trimEnd(),
    [ETCD_AUTHORIZATION]: valueAfter(CONSOLE_PROTOCOL, request),
  }
}
