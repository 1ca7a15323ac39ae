/** The server side of a WebSocket (RFC 6455): `ws`, adjusted to behave like etcd's server. */
import type { IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import type { Duplex } from 'node:stream'
import type * as Ws from 'ws'

const NORMAL_CLOSURE = 1000
/** `ws` keeps its message size limit in a signed 32-bit integer. */
const PAYLOAD_BYTES_MAX = 2 ** 31 - 1
/** etcd's response to an invalid handshake. */
const BAD_REQUEST =
  'HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n' +
  'Sec-Websocket-Version: 13\r\nConnection: close\r\nContent-Length: 12\r\n\r\nBad Request\n'

export interface WebSocketUpgrade {
  readonly request: IncomingMessage
  readonly socket: Duplex
  /** Bytes that were read after the request headers. */
  readonly head: Buffer
  /** A longer message closes the connection with status 1009. */
  readonly messageBytesMax: number
}

let library: Pick<typeof Ws, 'WebSocketServer' | 'WebSocket'> | undefined

/** Loads `ws` for the first WebSocket, so that other members do not pay for it at startup. */
function loadLibrary(): NonNullable<typeof library> {
  const { WebSocket, WebSocketServer } = createRequire(import.meta.url)('ws') as typeof Ws
  /** Replies with status 1000 to a close frame without a status, which browsers send by default. */
  class NormallyClosing extends WebSocket {
    override close(code = NORMAL_CLOSURE, reason?: string | Buffer): void {
      super.close(code, reason)
    }
  }
  return { WebSocketServer, WebSocket: NormallyClosing as typeof WebSocket }
}

/**
 * Completes the handshake and calls `onOpen`, or responds with 400. `protocol` is the subprotocol
 * to confirm; it replaces the client's offer in the headers of the request.
 */
export function acceptWebSocket(
  { request, socket, head, messageBytesMax }: WebSocketUpgrade,
  protocol: string | undefined,
  onOpen: (webSocket: Ws.WebSocket) => void,
): void {
  const reject = (): void => void socket.end(BAD_REQUEST)
  // `ws` would also accept the draft version 8.
  if (request.headers['sec-websocket-version'] !== '13') {
    reject()
    return
  }
  // `ws` rejects an offer that is not a list of distinct HTTP tokens, but an auth token in the
  // offer may be any string.
  request.headers['sec-websocket-protocol'] = protocol
  library ??= loadLibrary()
  const server = new library.WebSocketServer({
    WebSocket: library.WebSocket,
    noServer: true,
    clientTracking: false,
    maxPayload: Math.min(messageBytesMax, PAYLOAD_BYTES_MAX),
    // Text and binary messages are treated alike, as the body of a POST would be.
    skipUTF8Validation: true,
  })
  server.on('wsClientError', reject)
  server.handleUpgrade(request, socket, head, (webSocket) => {
    // `ws` has already sent the close frame for a protocol error.
    webSocket.on('error', () => undefined)
    onOpen(webSocket)
  })
}

/** Ends a WebSocket as etcd does: sends the queued messages, then a FIN without a close frame. */
export function endWebSocket(socket: Duplex): void {
  // Discards further input. A reply to a ping would be a write after the end, which destroys the
  // socket together with its queued messages.
  socket.removeAllListeners('data')
  socket.resume()
  socket.end()
}
