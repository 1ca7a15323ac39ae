import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { handleOf } from './socket-transfer.js'
import { isRuntimeTuningEnabled } from './tuning.js'

/** Handshakes that are read at a time. More must be read than started, or they pile up. */
export const HANDSHAKE_READS_MAX = 64
/** How long they are read before the next ones, ms; at least one event-loop iteration. */
const ROTATION_MS = 5

/**
 * Reads the sockets of unfinished TLS handshakes round-robin when there are many. Otherwise stalled
 * clients that all continue at once would block the thread for seconds. `pause` cannot do this,
 * because OpenSSL reads from the handle. Without runtime tuning, all sockets are read.
 */
export class HandshakeReads {
  /** Both are ordered oldest first. */
  readonly #reading = new Set<Socket>()
  readonly #stopped = new Set<Socket>()
  #isTimerSet = false

  /** Takes the underlying socket of a handshake that has just started. */
  add(socket: Socket): void {
    if (!isRuntimeTuningEnabled()) return
    socket.once('close', () => this.#forget(socket))
    this.#admit(socket)
  }

  /** Call this when a handshake is complete. */
  delete(secure: TLSSocket): void {
    this.#forget(Reflect.get(secure, '_parent') as Socket)
  }

  #forget(socket: Socket): void {
    this.#reading.delete(socket)
    if (this.#stopped.delete(socket)) handleOf(socket)?.readStart()
  }

  #admit(socket: Socket): void {
    const [oldest] = this.#reading.add(socket)
    if (oldest === undefined || this.#reading.size <= HANDSHAKE_READS_MAX) return
    this.#reading.delete(oldest)
    this.#stopped.add(oldest)
    handleOf(oldest)?.readStop()
    this.#rotateLater()
  }

  #rotateLater(): void {
    if (this.#isTimerSet) return
    this.#isTimerSet = true
    setTimeout(() => this.#rotate(), ROTATION_MS)
  }

  #rotate(): void {
    this.#isTimerSet = false
    let count = Math.min(this.#stopped.size, HANDSHAKE_READS_MAX)
    for (const socket of this.#stopped) {
      if (count-- === 0) break
      this.#forget(socket)
      this.#admit(socket)
    }
    if (this.#stopped.size > 0) this.#rotateLater()
  }
}
