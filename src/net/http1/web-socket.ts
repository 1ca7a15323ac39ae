/** The server side of a WebSocket (RFC 6455): `ws`, adjusted to behave like etcd's server. */

import type { IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import type { Duplex } from 'node:stream'
import type * as Ws from 'ws'
import type { MemoryAccount } from '../../base/scheduling/memory-account.js'
import { CHUNK_OVERHEAD_BYTES, memoryOf } from './request/request-memory.js'

const NORMAL_CLOSURE = 1000
const TRY_AGAIN_LATER = 1013
/** A close frame has room for 123 bytes. */
const OUT_OF_MEMORY = 'etcdserver: too many requests: the memory budget for requests is exhausted'
/** The objects of a WebSocket and of the call that it carries, bytes. */
const WEB_SOCKET_BYTES = 32 * 1024
/** The header and the mask of a client's control frame, bytes. */
const CONTROL_HEADER_BYTES = 6
/** A final text frame, and the 64 bits of its length. */
const LONG_TEXT_HEADER = Uint8Array.of(0x81, 127, 0, 0, 0, 0, 0, 0, 0, 0)
/** Frames of one message. Each takes memory, however short it is. */
const FRAGMENTS_MAX = 4096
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

/** A WebSocket that can send a frame whose payload is written in parts. */
export interface ServerWebSocket extends Ws.WebSocket {
  /** Writes the header for more than 65,535 bytes. Control frames then wait for `endFrame`. */
  beginTextFrame(socket: Duplex, bytes: number): void
  endFrame(): void
}

let library: Pick<typeof Ws, 'WebSocketServer' | 'WebSocket'> | undefined

/** Loads `ws` for the first WebSocket, so that other members do not pay for it at startup. */
function loadLibrary(): NonNullable<typeof library> {
  const { WebSocket, WebSocketServer } = createRequire(import.meta.url)('ws') as typeof Ws
  class Adjusted extends WebSocket implements ServerWebSocket {
    /** The control frames that wait for the end of a text frame. */
    #deferred: { pong?: () => void; close?: () => void } | undefined
    beginTextFrame(socket: Duplex, bytes: number): void {
      const header = Buffer.from(LONG_TEXT_HEADER)
      header.writeBigUInt64BE(BigInt(bytes), 2)
      socket.write(header)
      this.#deferred = {}
    }
    endFrame(): void {
      const deferred = this.#deferred
      this.#deferred = undefined
      deferred?.pong?.()
      deferred?.close?.()
    }
    override ping(): void {
      if (this.#deferred === undefined) super.ping()
    }
    /**
     * RFC 6455 allows one pong for several pings. `ws` disconnects if `done` is outstanding for 60
     * pongs.
     */
    override pong(data?: unknown, mask?: boolean, done?: (error: Error) => void): void {
      if (this.#deferred === undefined) super.pong(data, mask, done)
      else {
        this.#deferred.pong = () => super.pong(data, mask)
        // `ws` calls it without an error too, although its types demand one.
        done?.(undefined as never)
      }
    }
    /** Replies with status 1000 to a close frame without a status, as browsers send by default. */
    override close(code = NORMAL_CLOSURE, reason?: string | Buffer): void {
      if (this.#deferred === undefined) super.close(code, reason)
      else this.#deferred.close ??= () => super.close(code, reason)
    }
  }
  return { WebSocketServer, WebSocket: Adjusted as typeof WebSocket }
}

/**
 * Completes the handshake and calls `onOpen`, or responds with 400. `protocol` is the subprotocol
 * to confirm; it replaces the client's offer in the headers of the request.
 */
export function acceptWebSocket(
  { request, socket, head, messageBytesMax }: WebSocketUpgrade,
  protocol: string | undefined,
  onOpen: (webSocket: ServerWebSocket) => void,
): void {
  const account = memoryOf(request)?.account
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
    maxFragments: FRAGMENTS_MAX,
    maxPayload: Math.min(messageBytesMax, PAYLOAD_BYTES_MAX),
    // Text and binary messages are treated alike, as the body of a POST would be.
    skipUTF8Validation: true,
  })
  server.on('wsClientError', reject)
  server.handleUpgrade(request, socket, head, (opened) => {
    const webSocket = opened as ServerWebSocket
    // `ws` has already sent the close frame for a protocol error.
    webSocket.on('error', () => undefined)
    if (account === undefined) onOpen(webSocket)
    else if (!account.tryCharge(WEB_SOCKET_BYTES)) closeOutOfMemory(webSocket, socket)
    else {
      chargeIncompleteMessages(webSocket, socket, account)
      onOpen(webSocket)
    }
  })
}

/** Charges the account for input that `ws` has buffered, and closes if it does not fit. */
function chargeIncompleteMessages(
  webSocket: Ws.WebSocket,
  socket: Duplex,
  account: MemoryAccount,
): void {
  let chargedBytes = 0
  /** Of the current chunk: whether it completed a message, and its bytes in control frames. */
  let hasMessage = false
  let controlBytes = 0
  const onControl = (payload: Buffer): void => {
    controlBytes += CONTROL_HEADER_BYTES + payload.length
  }
  webSocket.on('ping', onControl).on('pong', onControl)
  webSocket.on('message', () => {
    hasMessage = true
  })
  // This listener runs after `ws` has parsed the chunk.
  socket.on('data', (chunk: Buffer) => {
    account.budget.recordGarbage(chunk.length)
    if (hasMessage) {
      account.release(chargedBytes)
      chargedBytes = 0
    } else if (chunk.length > controlBytes) {
      const bytes = chunk.length + CHUNK_OVERHEAD_BYTES
      if (account.tryCharge(bytes)) chargedBytes += bytes
      else closeOutOfMemory(webSocket, socket)
    }
    hasMessage = false
    controlBytes = 0
  })
}

/** Sends a close frame. It does not wait for the client's, because that would keep the buffers. */
function closeOutOfMemory(webSocket: Ws.WebSocket, socket: Duplex): void {
  webSocket.close(TRY_AGAIN_LATER, OUT_OF_MEMORY)
  setImmediate(() => socket.destroy())
}

/** Ends a WebSocket as etcd does: sends the queued messages, then a FIN without a close frame. */
export function endWebSocket(socket: Duplex): void {
  // Discards further input. A reply to a ping would be a write after the end, which destroys the
  // socket together with its queued messages.
  socket.removeAllListeners('data')
  socket.resume()
  socket.end()
}
