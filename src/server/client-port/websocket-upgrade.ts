import { type IncomingMessage, type Server, ServerResponse } from 'node:http'
import type { Duplex } from 'node:stream'
import { isGatewayPath, serveWebSocket } from '../../api/gateway/web-sockets.js'
import { createGoHttpServer } from '../../net/http1/go-http-server.js'
import type { OpenResponses } from '../../net/http1/response/open-responses.js'
import type { HeaderList } from '../../net/http1/response/send.js'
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
  readonly messageBytesMax: number
  /** The CORS headers for a request; undefined if its host is not allowed. */
  readonly accessOf: (request: IncomingMessage) => HeaderList | undefined
}

/**
 * Passes connections to the HTTP server, except those that start with a WebSocket upgrade, which go
 * to a separate one. A server that listens for upgrades does not read the body of a request that
 * merely offers one, as every request of Java's HTTP client does.
 */
export function webSocketDispatcher(options: WebSocketDispatcherOptions): (socket: Duplex) => void {
  const { server, openAnswers, messageBytesMax, accessOf } = options
  const serve = (socket: Duplex): boolean => server.emit('connection', socket)
  const upgrading = createGoHttpServer((request, response) => {
    server.emit('request', request, response)
  })
  upgrading.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    const access = isGatewayPath(request.url ?? '') ? accessOf(request) : undefined
    if (access !== undefined && hasBorrowedCredentials(request, access)) {
      socket.end('HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n')
      return
    }
    if (access !== undefined) {
      openAnswers.add(socket)
      // A web page that may not read responses must not act with its user's cookies either.
      const maySendCookies = access.length > 0 || isSameOrigin(request)
      serveWebSocket({ request, socket, head, messageBytesMax, maySendCookies, serve })
      return
    }
    const response = new ServerResponse(request)
    response.assignSocket(socket as never)
    response.shouldKeepAlive = false
    response.once('finish', () => socket.end())
    server.emit('request', request, response)
  })
  return (socket) =>
    peekHead(socket, (head) => {
      const target = ASKS_FOR_WEB_SOCKET.test(head) ? upgrading : server
      target.emit('connection', socket)
    })
}

/** Whether the request is same-origin, or does not come from a web page. */
function isSameOrigin({ headers }: IncomingMessage): boolean {
  const { origin, host, 'x-forwarded-host': forwarded = '' } = headers
  const asking = origin?.replace(/^[a-z]+:\/\//, '')
  // A page cannot set either header, and a proxy may put the public host name into the second.
  return asking === undefined || asking === host || asking === String(forwarded).split(',')[0]
}

/** Authorization schemes that browsers add automatically, whichever page opens the WebSocket. */
const ADDED_BY_BROWSERS = /^(?:basic|digest|negotiate|ntlm) /i

/**
 * Whether a cross-origin page sends credentials that its user gave to a proxy in front of this
 * member. Browsers enforce CORS on such HTTP requests, but not on WebSockets.
 */
function hasBorrowedCredentials(request: IncomingMessage, access: HeaderList): boolean {
  const { origin = '', authorization = '' } = request.headers
  return ADDED_BY_BROWSERS.test(authorization) && !isSameOrigin(request) && !access.includes(origin)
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
