import type { Socket } from 'node:net'
import { connectionKeyOf } from '../../platform/sockets/socket-queues.js'
import { bytesPassedToKernel, resetConnection } from '../../runtime/tcp-state.js'

/** A connection whose send queue in the kernel is long. */
interface Backlog {
  /** The socket that the protocol writes to: the TLS socket, if there is one. */
  readonly socket: Socket
  queuedBytes: number
  /** The bytes that the client has acknowledged, and when their number last changed. */
  position: number
  progressMs: number
  isPaused: boolean
}

/** The client connections that are behind in reading, and since when each has been stalled. */
export class SendBacklogs {
  /** Outlasts the times without measurements, so that the next shortage finds the stalls. */
  readonly #known = new WeakMap<Socket, Backlog>()
  #current = new Set<Backlog>()

  /**
   * Records a measurement of the long send queues. A paused connection without such a queue is
   * resumed. Cost: all sockets, if there is a long queue.
   */
  update(sockets: Iterable<Socket>, sendQueues: ReadonlyMap<string, number>, nowMs: number): void {
    const connections = new Map<string, Socket>()
    for (const socket of sendQueues.size === 0 ? [] : sockets) {
      const key = connectionKeyOf(socket)
      // A TLS socket follows the socket that it wraps, and replaces it here.
      if (sendQueues.has(key) && !socket.destroyed) connections.set(key, socket)
    }
    const drained = this.#current
    this.#current = new Set()
    for (const [key, socket] of connections) {
      const backlog = this.#record(socket, sendQueues.get(key) ?? 0, nowMs)
      drained.delete(backlog)
      this.#current.add(backlog)
    }
    for (const backlog of drained) resume(backlog)
  }

  /** Stops writing to the connections. Their senders see the backpressure of a full socket. */
  pause(): void {
    for (const backlog of this.#current) {
      // `isPaused` would not do: Node's HTTP server uncorks a socket at the end of each response.
      if (backlog.socket.writableCorked > 0) continue
      backlog.socket.cork()
      backlog.isPaused = true
    }
  }

  resume(): void {
    for (const backlog of this.#current) resume(backlog)
  }

  /**
   * Resets connections without progress since `sinceMs`, the longest queues first, until
   * `wantedBytes` are freed. An orderly close would leave their data in the kernel.
   */
  resetStalled(sinceMs: number, wantedBytes: number): Readonly<{ count: number; bytes: number }> {
    const stalled = [...this.#current].filter(({ progressMs }) => progressMs <= sinceMs)
    stalled.sort((one, other) => other.queuedBytes - one.queuedBytes)
    let [count, bytes] = [0, 0]
    for (const backlog of stalled) {
      if (bytes >= wantedBytes) break
      resetConnection(backlog.socket)
      this.#current.delete(backlog)
      count++
      bytes += backlog.queuedBytes
    }
    return { count, bytes }
  }

  #record(socket: Socket, queuedBytes: number, nowMs: number): Backlog {
    const position = bytesPassedToKernel(socket) - queuedBytes
    const fresh = { socket, queuedBytes, position, progressMs: nowMs, isPaused: false }
    const backlog = this.#known.get(socket) ?? fresh
    if (position !== backlog.position) backlog.progressMs = nowMs
    backlog.position = position
    backlog.queuedBytes = queuedBytes
    this.#known.set(socket, backlog)
    return backlog
  }
}

function resume(backlog: Backlog): void {
  if (backlog.isPaused) backlog.socket.uncork()
  backlog.isPaused = false
}
