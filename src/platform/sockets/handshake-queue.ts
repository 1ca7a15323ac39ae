import type { Socket } from 'node:net'
import type { Server } from 'node:tls'
import { HandshakeReads } from '../../runtime/handshake-reads.js'

/**
 * Handshakes of one listener that start in one event-loop iteration. More would admit clients
 * sooner on a saturated member, but a write or a lease renewal waits for several iterations.
 */
export const HANDSHAKE_STARTS_MAX = 4
/**
 * Connections that may wait for their handshake. In a longer queue, the last would wait for more
 * than gRPC's timeout of 20 s.
 */
export const HANDSHAKES_WAITING_MAX = 16_384
/** What a waiting connection may send. A ClientHello has about 2 KiB. */
export const WAITING_BYTES_MAX = 32 * 1024

/**
 * Starts TLS handshakes in order of arrival, a few at a time. Each blocks the thread for a
 * millisecond or more, so a thousand in one event-loop iteration would delay heartbeats by an
 * election timeout. After a HelloRetryRequest, or with a client certificate, most of the work
 * follows the client's second message, which `HandshakeReads` paces.
 */
export class HandshakeQueue {
  readonly #server: Server
  /** Oldest first. Each function stops reading, and returns the bytes to the socket. */
  readonly #waiting = new Map<Socket, () => void>()
  readonly #reads: HandshakeReads
  #isScheduled = false

  constructor(server: Server) {
    this.#server = server
    this.#reads = new HandshakeReads(server)
  }

  /**
   * Queues a socket from which `head` was read. Closes it if the queue is full, or if it sends too
   * much while it waits. A client that disconnects meanwhile costs no handshake.
   */
  add(socket: Socket, head: Uint8Array): void {
    if (this.#waiting.size >= HANDSHAKES_WAITING_MAX) {
      socket.destroy()
      return
    }
    let received = head
    const onData = (chunk: Buffer): void => {
      if (received.length + chunk.length > WAITING_BYTES_MAX) socket.destroy()
      else received = Buffer.concat([received, chunk])
    }
    const onClose = (): void => void this.#waiting.delete(socket)
    socket.on('data', onData).on('close', onClose).resume()
    this.#waiting.set(socket, () => {
      socket.off('data', onData).off('close', onClose).pause().unshift(received)
    })
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      this.#startHandshakes()
    })
  }

  #startHandshakes(): void {
    let count = 0
    for (const [socket, stopReading] of this.#waiting) {
      if (count === HANDSHAKE_STARTS_MAX) break
      this.#waiting.delete(socket)
      if (!socket.readable) continue
      count++
      stopReading()
      this.#server.emit('connection', socket)
      this.#reads.add(socket)
    }
    this.#schedule()
  }
}
