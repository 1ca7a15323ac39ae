/**
 * Node's HTTP server, configured to behave like Go's: the header size limit, the responses to
 * malformed requests, and the capitalization of header names. As in Go, an error sent before any
 * handler runs has no Date header and closes the connection.
 */

import type {
  IncomingMessage,
  OutgoingHttpHeader,
  OutgoingHttpHeaders,
  RequestListener,
  Server,
  ServerResponse,
} from 'node:http'
import type { Duplex } from 'node:stream'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { canonicalName } from './canonical-header-name.js'
import { omitKeepAliveHeaders } from './response/send.js'
import { createSerialServer, SerialResponse } from './serial-server.js'

/** Largest request header section, bytes, as in Go. Node's default is 1/64 of it. */
const HTTP_HEADER_BYTES_MAX = 1024 * 1024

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
class GoResponse extends SerialResponse {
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
  if (!socket.writable) return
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

/**
 * Creates a server as `createSerialServer` does. A client may half-close after its request, so a
 * handler that can block indefinitely must listen for the socket's `end`.
 */
export function createGoHttpServer(
  handle: RequestListener,
  { budget }: Readonly<{ budget?: MemoryBudget | undefined }> = {},
): Server {
  const server = createSerialServer(
    {
      budget,
      allowsHalfClose: true,
      maxHeaderSize: HTTP_HEADER_BYTES_MAX,
      requireHostHeader: false,
      ServerResponse: GoResponse as typeof ServerResponse,
    },
    (request, response) => {
      const problem = hostProblem(request)
      const encoding = request.headers['transfer-encoding'] ?? 'chunked'
      if (problem !== undefined) sendBareError(request.socket, `400 Bad Request${problem}`)
      else if (encoding.toLowerCase() !== 'chunked') sendUnsupportedEncoding(request.socket)
      else handle(request, response)
    },
  )
  server.on('checkExpectation', (request, response) => {
    // An empty header counts as none.
    if (request.headers.expect === '') server.emit('request', request, response)
    else response.writeHead(417, ['Connection', 'close', 'Content-Length', '0']).end()
  })
  return server
}
