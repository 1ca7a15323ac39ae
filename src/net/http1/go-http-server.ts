/**
 * Node's HTTP server, configured to behave like Go's: the header size limit, the responses to
 * malformed requests, and the capitalization of header names. As in Go, an error sent before any
 * handler runs has no Date header and closes the connection.
 */

import {
  createServer,
  IncomingMessage,
  type OutgoingHttpHeader,
  type OutgoingHttpHeaders,
  type Server,
  ServerResponse,
} from 'node:http'
import type { Duplex } from 'node:stream'
import { allowHalfOpenHttp } from '../../runtime/http-internals.js'
import { canonicalName } from './canonical-header-name.js'
import { closeWithConnection } from './response/pipelined-responses.js'
import { omitKeepAliveHeaders } from './response/send.js'

/**
 * Idle timeout of an HTTP/1 connection, ms: five minutes, as in etcd. Go clients reuse connections,
 * and a request sent on one that is closing fails: a follower's lease call to the leader would time
 * out.
 */
export const HTTP_IDLE_MS = 5 * 60 * 1000
/** Largest request header section, bytes, as in Go. Node's default is 1/64 of it. */
export const HTTP_HEADER_BYTES_MAX = 1024 * 1024

/** The characters that Go allows in a Host header. */
const HOST = /^[\w!$%&'()*+,\-.:;=[\]~]*$/

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[]

function canonicalHeaders(headers: Headers | undefined): Headers | undefined {
  if (headers === undefined || Array.isArray(headers)) return headers
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [canonicalName(name), value]),
  )
}

/**
 * Capitalizes header names as Go does, and omits the keep-alive headers that Go does not send.
 * Headers given as a list are already in that form.
 */
class GoResponse extends ServerResponse {
  override writeHead(
    status: number,
    reason?: string | Headers | undefined,
    headers?: Headers | undefined,
  ): this {
    if (!Array.isArray(headers ?? reason)) omitKeepAliveHeaders(this)
    if (typeof reason === 'string')
      return super.writeHead(status, reason, canonicalHeaders(headers))
    return super.writeHead(status, canonicalHeaders(reason ?? headers))
  }
}

/** Responds to a malformed request with `status`, then closes the connection. */
function sendBareError(socket: Duplex, status: string, text = status): void {
  // After a parse error, Node.js reports another error for every chunk that it reads.
  if (!socket.writable) {
    if (socket.writableFinished) socket.destroy()
    return
  }
  const type = 'Content-Type: text/plain; charset=utf-8'
  socket.end(`HTTP/1.1 ${status}\r\n${type}\r\nConnection: close\r\n\r\n${text}`, () =>
    socket.destroy(),
  )
}

const sendUnsupportedEncoding = (socket: Duplex): void =>
  sendBareError(socket, '501 Not Implemented', 'Unsupported transfer encoding')

/** The `clientError` listener of a server: the request could not be parsed. */
export function handleClientError(error: Error, socket: Duplex): void {
  const { code } = error as NodeJS.ErrnoException
  switch (code) {
    case 'HPE_HEADER_OVERFLOW':
      sendBareError(socket, '431 Request Header Fields Too Large')
      return
    case 'HPE_INVALID_TRANSFER_ENCODING':
      sendUnsupportedEncoding(socket)
      return
    case 'ECONNRESET':
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      socket.destroy()
      return
    default:
      sendBareError(socket, '400 Bad Request')
  }
}

/** The suffix of the 400 status line if the Host header is invalid; otherwise `undefined`. */
function hostProblem(request: IncomingMessage): string | undefined {
  const { host } = request.headers
  if (host === undefined) {
    return request.httpVersionMinor >= 1 ? ': missing required Host header' : undefined
  }
  if ((request.headersDistinct.host?.length ?? 0) > 1) return ''
  return HOST.test(host) ? undefined : ': malformed Host header'
}

export type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void

/**
 * Lets a client half-close after its request and still receive the response, as with Go's server. A
 * handler that may block indefinitely must listen for the socket's `end` itself.
 */
export function allowHalfClose(server: Server): void {
  allowHalfOpenHttp(server)
}

/** Creates a server that does not listen: the caller passes connections to it. */
export function createGoHttpServer(handle: RequestHandler): Server {
  const server = createServer(
    {
      keepAliveTimeout: HTTP_IDLE_MS,
      maxHeaderSize: HTTP_HEADER_BYTES_MAX,
      requireHostHeader: false,
      IncomingMessage,
      ServerResponse: GoResponse,
    },
    (request, response) => {
      closeWithConnection(response)
      const problem = hostProblem(request)
      const encoding = request.headers['transfer-encoding'] ?? 'chunked'
      if (problem !== undefined) sendBareError(request.socket, `400 Bad Request${problem}`)
      else if (encoding.toLowerCase() !== 'chunked') sendUnsupportedEncoding(request.socket)
      else handle(request, response)
    },
  )
  allowHalfClose(server)
  server.on('checkExpectation', (request, response) => {
    // An empty header counts as none.
    if (request.headers.expect === '') server.emit('request', request, response)
    else response.writeHead(417, ['Connection', 'close', 'Content-Length', '0']).end()
  })
  return server
}
