/**
 * The JSON gateway over WebSockets, which etcd offers because browsers cannot stream in both
 * directions over HTTP. Each incoming message is a request; each response line becomes a message.
 */
import { type IncomingMessage, request as sendRequest } from 'node:http'
import type { Duplex } from 'node:stream'
import {
  acceptWebSocket,
  endWebSocket,
  type ServerWebSocket,
  type WebSocketUpgrade,
} from '../../net/http1/web-socket.js'
import { MemorySocket, type SocketOrigin } from '../../net/http2/memory-socket.js'
import { setInterval } from '../../platform/timers.js'
import { METHOD_OF_PATH } from './paths.js'
import { lineSizes, sendLines } from './web-socket-lines.js'

const GATEWAY_PATH = /^\/v3(?:beta)?\/([^?#]*)/
/** Methods with a request stream; all others take a single request. */
const CLIENT_STREAMING_PATHS: ReadonlySet<string> = new Set(['watch', 'lease/keepalive'])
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

export const isGatewayPath = (url: string): boolean => GATEWAY_PATH.test(url)

interface WebSocketCall extends WebSocketUpgrade {
  /** Whether the request's origin may authenticate with a cookie. */
  readonly maySendCookies: boolean
  /** Serves an HTTP/1.1 connection with one request. */
  readonly serve: (socket: Duplex) => unknown
}

/** Completes the handshake, then relays messages until either side closes. */
export function serveWebSocket(call: WebSocketCall): void {
  const headers = innerHeaders(call.request, call.maySendCookies)
  const offered = protocolsOf(call.request)
  // Browsers close the connection if the response names a subprotocol that they did not offer.
  const protocol = [CONSOLE_PROTOCOL, TOKEN_PROTOCOL].find((name) => offered.includes(name))
  acceptWebSocket(call, protocol, (webSocket) => relay(webSocket, call, headers))
}

/** Connects the WebSocket to an in-memory POST request to the same URL. */
function relay(
  webSocket: ServerWebSocket,
  call: WebSocketCall,
  headers: Record<string, string>,
): void {
  const { request, socket } = call
  const pair = MemorySocket.createPair(socket as SocketOrigin)
  const inner = sendRequest({
    method: 'POST',
    path: request.url ?? '/',
    headers,
    createConnection: () => pair.client,
  })
  inner.flushHeaders()
  const path = GATEWAY_PATH.exec(request.url ?? '')?.[1] ?? ''
  const hasMore = CLIENT_STREAMING_PATHS.has(path) || !METHOD_OF_PATH.has(path)
  const pings = setInterval(() => webSocket.ping(), PING_MS)
  const cancel = (): void => {
    clearInterval(pings)
    pair.client.destroy()
  }
  const end = (): void => {
    cancel()
    endWebSocket(socket)
  }
  webSocket.on('message', (message: Buffer) => {
    if (inner.writableEnded) return
    inner.write(message)
    const canTakeMore = inner.write('\n')
    if (!hasMore) inner.end()
    else if (!canTakeMore) webSocket.pause()
  })
  // The WebSocket's own `close` event would wait for the client to close its side too.
  for (const event of ['end', 'finish', 'close']) socket.once(event, cancel)
  inner.on('drain', () => webSocket.resume())
  inner.on('error', end)
  const sizes: number[] = []
  lineSizes.set(pair.server, sizes)
  inner.on('response', (response) => {
    sendLines(response, sizes, webSocket, call)
    response.on('end', end)
    response.on('error', end)
  })
  call.serve(pair.server)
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

function innerHeaders(request: IncomingMessage, maySendCookies: boolean): Record<string, string> {
  const { headers } = request
  const authorization = authorizationOf(request, maySendCookies)
  const consoleToken = valueAfter(CONSOLE_PROTOCOL, request)
  return {
    host: headers.host ?? '',
    ...(consoleToken !== undefined && { [CONSOLE_PROTOCOL]: consoleToken }),
    ...(authorization !== undefined && { authorization }),
  }
}
