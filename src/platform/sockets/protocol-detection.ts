import type { Socket } from 'node:net'
import { setTimeout } from '../timers.js'
import { HUNG_UP, TIMED_OUT } from '../tls/handshake-error.js'

/** The first bytes of every HTTP/2 connection (RFC 9113 3.4). */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1')
/** The first byte of every TLS connection: a handshake record (RFC 8446 5.1). */
export const TLS_HANDSHAKE = 0x16
/** How long a connection may stay silent, or a TLS handshake last, before it is closed. */
export const FIRST_BYTES_TIMEOUT_MS = 60_000
export const HANDSHAKE_TIMEOUT_MS = 10_000

const RECORD_HEADER_BYTES = 5

/** Whether `head` is not TLS, or has the whole first record, which is at most 64 KiB. */
export const hasFirstRecord = (head: Buffer): boolean =>
  head[0] !== TLS_HANDSHAKE ||
  (head.length >= RECORD_HEADER_BYTES && head.length >= RECORD_HEADER_BYTES + head.readUInt16BE(3))

/** The handler for each protocol. A connection whose protocol has no handler is closed. */
export interface ConnectionTargets {
  readonly http2?: (socket: Socket, head: Uint8Array) => void
  readonly http1?: (socket: Socket) => void
}

export interface FirstBytesTimeouts {
  /** Default FIRST_BYTES_TIMEOUT_MS. */
  readonly firstBytesTimeoutMs?: number
  /** Default HANDSHAKE_TIMEOUT_MS. */
  readonly handshakeTimeoutMs?: number
}

/**
 * Detects a connection's protocol from its first bytes, and passes it to that protocol's handler.
 */
export class FirstBytes {
  readonly #timeouts: FirstBytesTimeouts

  constructor(timeouts: FirstBytesTimeouts) {
    this.#timeouts = timeouts
  }

  /**
   * Waits until the first bytes show whether the protocol is HTTP/2, then hands the socket over.
   */
  sniff(socket: Socket, targets: ConnectionTargets, onTls?: (socket: Socket) => void): void {
    const isPreface = (head: Buffer): boolean => {
      const known = Math.min(head.length, PREFACE.length)
      return head.compare(PREFACE, 0, known, 0, known) === 0
    }
    const isKnown = (head: Buffer): boolean => head.length >= PREFACE.length || !isPreface(head)
    this.readHead(socket, isKnown, (head) => {
      if (head[0] === TLS_HANDSHAKE) onTls?.(socket)
      if (isPreface(head)) this.give(socket, targets, head)
      else this.#giveHttp1(socket, targets, head)
    })
  }

  /**
   * Reads until `isEnough`, then pauses the socket. A connection that is silent for too long is
   * closed. If `onNothing` is given, the handshake timeout applies, and it is called for a
   * connection that ends or times out first.
   */
  readHead(
    socket: Socket,
    isEnough: (head: Buffer) => boolean,
    done: (head: Buffer) => void,
    onNothing?: (socket: Socket, reason: string) => void,
  ): void {
    const { firstBytesTimeoutMs, handshakeTimeoutMs } = this.#timeouts
    const timeoutMs = onNothing
      ? (handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS)
      : (firstBytesTimeoutMs ?? FIRST_BYTES_TIMEOUT_MS)
    const onEnd = (): void => onNothing?.(socket, HUNG_UP)
    let head: Buffer = Buffer.alloc(0)
    // Not `socket.setTimeout`: a socket that ever had a timeout updates it on every read and write.
    const timer = setTimeout(() => {
      onNothing?.(socket, TIMED_OUT)
      socket.off('end', onEnd)
      socket.destroy()
    }, timeoutMs)
    const onClose = (): void => clearTimeout(timer)
    const onData = (chunk: Buffer): void => {
      timer.refresh()
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk])
      if (!isEnough(head)) return
      socket.off('data', onData)
      socket.off('end', onEnd)
      socket.pause()
      socket.off('close', onClose)
      clearTimeout(timer)
      done(head)
    }
    timer.unref()
    socket.once('close', onClose)
    socket.once('end', onEnd)
    socket.on('data', onData)
    socket.resume()
  }

  give(socket: Socket, { http2 }: ConnectionTargets, head: Uint8Array): void {
    if (http2 === undefined) socket.destroy()
    else {
      http2(socket, head)
      socket.resume()
    }
  }

  #giveHttp1(socket: Socket, { http1 }: ConnectionTargets, head: Buffer): void {
    if (http1 === undefined) {
      socket.destroy()
      return
    }
    socket.unshift(head)
    // A client may half-close after its request. The HTTP server decides what that means.
    socket.allowHalfOpen = true
    http1(socket)
    socket.resume()
  }
}
