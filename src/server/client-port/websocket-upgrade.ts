import { type IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { isGatewayPath, serveWebSocket } from '../../api/gateway/web-sockets.js'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { meterConnections } from '../../net/http1/connection-meter.js'
import { createGoHttpServer } from '../../net/http1/go-http-server.js'
import {
  borrowsCertificate,
  ORIGIN_REJECTED,
  type OriginRules,
  pageOriginOf,
} from '../../net/http1/page-origin.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import { type HeaderList, sendTextResponse } from '../../net/http1/response/send.js'
import { setTimeout } from '../../platform/timers.js'

const ASKS_FOR_WEB_SOCKET = /\r\nupgrade: *websocket *\r\n/i
const MAY_ASK = /^GET \/v3/
/**
 * Limits on waiting for a request header, in bytes and ms. Beyond them, Node's server takes over.
 */
const HEAD_BYTES_MAX = 16 * 1024
const HEAD_WAIT_MS = 10_000

export interface WebSocketDispatcherOptions {
  /** Serves all other connections, and the calls that WebSockets carry. */
  readonly server: Server
  readonly openAnswers: OpenResponses
  /** Default: unlimited. */
  readonly budget?: MemoryBudget
  readonly messageBytesMax: number
  readonly originRules: OriginRules
  /** The CORS headers for a request; undefined if its host is not allowed. */
  readonly accessOf: (request: IncomingMessage) => HeaderList | undefined
}

/**
 * Passes connections to the HTTP server, except those that start with a WebSocket upgrade, which go
 * to a separate one. A server that listens for upgrades does not read the body of a request that
 * merely offers one, as every request of Java's HTTP client does.
 */
export function webSocketDispatcher(options: WebSocketDispatcherOptions): (socket: Duplex) => void {
  const { server, openAnswers, messageBytesMax, originRules, accessOf } = options
  const serve = (socket: Duplex): boolean => server.emit('connection', socket)
  const upgrading = createGoHttpServer((request, response) => {
    server.emit('request', request, response)
  })
  if (options.budget !== undefined) meterConnections(upgrading, options.budget)
  upgrading.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    const access = isGatewayPath(request.url ?? '') ? accessOf(request) : undefined
    if (access !== undefined && isOriginAllowed(request, originRules)) {
      openAnswers.add(socket)
      const maySendCookies = pageOriginOf(request, originRules.corsOrigins) === 'trusted'
      serveWebSocket({ request, socket, head, messageBytesMax, maySendCookies, serve })
      return
    }
    const response = new ServerResponse(request)
    response.assignSocket(socket as never)
    response.shouldKeepAlive = false
    response.once('finish', () => socket.end())
    // Node.js stops handling the errors of a socket when it emits `upgrade`.
    socket.on('error', () => socket.destroy())
    if (access === undefined) server.emit('request', request, response)
    else sendTextResponse(response, 403, [], ORIGIN_REJECTED)
  })
  return (socket) =>
    peekHead(socket, (head) => {
      const target = ASKS_FOR_WEB_SOCKET.test(head) ? upgrading : server
      target.emit('connection', socket)
    })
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

/** Peeks at the header of the first request without consuming it. */
function peekHead(socket: Duplex, done: (head: string) => void): void {
  const head = peek(socket)
  if (!MAY_ASK.test(head) || isWhole(head)) {
    done(head)
    return
  }
  const end = (): void => {
    clearTimeout(timer)
    socket.off('readable', onReadable)
    socket.off('close', end)
    socket.off('end', end)
    done(peek(socket))
  }
  const onReadable = (): void => {
    if (isWhole(peek(socket))) end()
  }
  const timer = setTimeout(end, HEAD_WAIT_MS)
  socket.on('readable', onReadable)
  socket.once('close', end)
  socket.once('end', end)
}

const isWhole = (head: string): boolean =>
  head.includes('\r\n\r\n') || head.length >= HEAD_BYTES_MAX

function peek(socket: Duplex): string {
  const bytes = socket.read() as Buffer | null
  if (bytes === null) return ''
  socket.unshift(bytes)
  return bytes.toString('latin1', 0, HEAD_BYTES_MAX)
}
