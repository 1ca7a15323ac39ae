import type { Socket } from 'node:net'
import type { Server, TLSSocket } from 'node:tls'
import { handleOf } from './socket-transfer.js'
import { underlyingSocket } from './tls-internals.js'

/** Handshakes of one listener that may advance in one event-loop iteration. */
const ADVANCING_MAX = 64

/**
 * Once many TLS handshakes have advanced in one event-loop iteration, defers the reads of the
 * unfinished ones to the next. Otherwise stalled clients that all continue at once would block the
 * thread for seconds. A silent client costs nothing and delays nobody. `pause` cannot do this,
 * because OpenSSL reads from the handle. Without runtime tuning, no read is deferred.
 */
export class HandshakeReads {
  /** The underlying sockets of unfinished handshakes. */
  readonly #unfinished = new Set<Socket>()
  /** The handshakes that have advanced in this iteration. */
  readonly #advanced = new Set<TLSSocket>()
  /** The unfinished handshakes that are not read until the next iteration. */
  readonly #stopped = new Set<Socket>()

  constructor(server: Server) {
    // Each expensive step of a handshake derives a key, and no other event reports those steps.
    server.on('keylog', (_, secure) => this.#onAdvance(secure))
    server.on('secureConnection', (secure) => this.#forget(underlyingSocket(secure)))
  }

  /** Takes the underlying socket of a handshake that has just started. */
  add(socket: Socket): void {
    this.#unfinished.add(socket)
    socket.once('close', () => this.#forget(socket))
  }

  #forget(socket: Socket | undefined): void {
    if (socket === undefined) return
    this.#unfinished.delete(socket)
    if (this.#stopped.delete(socket)) handleOf(socket)?.readStart()
  }

  #onAdvance(secure: TLSSocket): void {
    if (this.#advanced.has(secure) || underlyingSocket(secure) === undefined) return
    if (this.#advanced.size === 0) setImmediate(() => this.#resume())
    if (this.#advanced.add(secure).size !== ADVANCING_MAX) return
    for (const socket of this.#unfinished) {
      this.#stopped.add(socket)
      handleOf(socket)?.readStop()
    }
  }

  #resume(): void {
    for (const socket of this.#stopped) handleOf(socket)?.readStart()
    this.#stopped.clear()
    this.#advanced.clear()
  }
}
