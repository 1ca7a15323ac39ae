/** Responds to plaintext clients on a TLS port with an error in their own protocol. */
import type { Socket } from 'node:net'
import { rejectCalls } from '../../net/grpc/reject-calls.js'
import { STATUS } from '../../net/grpc/status.js'
import { TEXT_TYPE } from '../../net/http1/response/send.js'
import { closeAfter } from '../../platform/sockets/accepted-sockets.js'

/** Matches the start of an HTTP/1 request or of the HTTP/2 preface. */
const PLAIN_HTTP = /^(?:GET|HEAD|POST|PUT|DELETE|OPTIONS|PATCH|TRACE|CONNECT|PRI) /
const HTTP2 = 'PRI '
/** The first line is what Go's HTTP server sends. */
const ADVICE =
  'Client sent an HTTP request to an HTTPS server.\nThis port is served over TLS: use https://\n'
/** How long the connection stays open for an HTTP/1 response, and for retried gRPC calls, ms. */
const LINGER_MS = 1000
const GRPC_LINGER_MS = 10_000

export const isPlainHttp = (head: Buffer): boolean =>
  PLAIN_HTTP.test(head.toString('latin1', 0, HTTP2.length * 2))

/** Sends the error for the protocol that `head` starts, and closes the connection. */
export function rejectPlainHttp(socket: Socket, head: Buffer): void {
  const isHttp2 = head.toString('latin1', 0, HTTP2.length) === HTTP2
  if (isHttp2) {
    const message = 'this port is served over TLS: the client has to use it (https://)'
    rejectCalls(socket, head, { status: STATUS.FAILED_PRECONDITION, message })
  } else {
    socket.end(
      `HTTP/1.1 400 Bad Request\r\nContent-Type: ${TEXT_TYPE}\r\nConnection: close\r\n\r\n${ADVICE}`,
    )
  }
  // Keep reading: closing with unread data resets the connection and may discard the response.
  socket.resume()
  closeAfter(socket, isHttp2 ? GRPC_LINGER_MS : LINGER_MS)
}
