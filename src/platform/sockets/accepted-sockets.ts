import type { Socket } from 'node:net'
import { tcpStateOf } from '../../runtime/tcp-state.js'
import { setInterval, setTimeout, sleep } from '../timers.js'
import { clientSockets } from './client-sockets.js'

const CHECK_INTERVAL_MS = 1000
/** How long a connection may make no progress with its buffered data, or after a half-close, ms. */
const STALL_TIMEOUT_MS = 120_000
/** How long a client may take to close after the server has sent everything and a FIN, ms. */
const LINGER_MS = 5000
/** Each layer listens for `close`. With a WebSocket, Node's default would cause a leak warning. */
const LISTENERS_MAX = 20

/** Destroys the socket after `delayMs`, unless the result is called first. */
export function closeAfter(socket: Socket, delayMs: number): () => void {
  const timer = setTimeout(() => socket.destroy(), delayMs).unref()
  const cancel = (): void => {
    clearTimeout(timer)
    socket.off('close', cancel)
  }
  socket.on('close', cancel)
  return cancel
}

/**
 * Owns sockets from accept to close. A protocol handler only decides how long its connection may be
 * idle. One that is stalled, half-closed or reset is reclaimed here, whatever its handler does.
 */
export class AcceptedSockets {
  /** Each socket with its deadline, which restarts when `position` changes. */
  readonly #open = new Map<Socket, Readonly<{ position: number; cancel(): void }> | undefined>()
  readonly #isClient: boolean
  #timer: NodeJS.Timeout | undefined

  /** The sockets of the client side are also listed in `clientSockets`. */
  constructor(side?: 'client' | 'peer') {
    this.#isClient = side === 'client'
  }

  add(socket: Socket): void {
    if (this.#open.size === 0) {
      this.#timer = setInterval(() => {
        for (const open of this.#open.keys()) this.#check(open)
      }, CHECK_INTERVAL_MS).unref()
    }
    this.#open.set(socket, undefined)
    if (this.#isClient) clientSockets.add(socket)
    socket.setMaxListeners(LISTENERS_MAX)
    socket.on('error', () => socket.destroy())
    socket.once('close', () => {
      this.#open.delete(socket)
      clientSockets.delete(socket)
      if (this.#open.size === 0) clearInterval(this.#timer)
    })
  }

  /** Ends the connections that have unsent data, and waits up to `graceMs` for it to be flushed. */
  async finishWriting(graceMs: number): Promise<void> {
    const finished = [...this.#open.keys()]
      .filter((socket) => socket.writableLength > 0)
      .map((socket) => new Promise<void>((resolve) => socket.once('close', resolve).end(resolve)))
    const timeout = new AbortController()
    await Promise.race([Promise.all(finished), sleep(graceMs, timeout.signal)])
    timeout.abort()
  }

  destroyAll(): void {
    for (const socket of this.#open.keys()) socket.destroy()
  }

  #check(socket: Socket): void {
    const deadline = this.#open.get(socket)
    const isWriting = socket.writableLength > 0 || socket.writableEnded
    const isIdle = !isWriting && socket.readableLength === 0 && !socket.readableEnded
    // While the server itself holds back the output, the client cannot show any progress.
    if (isIdle || socket.writableCorked > 0) {
      deadline?.cancel()
      this.#open.set(socket, undefined)
      return
    }
    // Node.js misses a reset while it does not read. Over TLS it also ignores a failed handshake
    // write, after which no write completes or fails.
    const { isReset, unsentBytes } = tcpStateOf(socket)
    if (isReset) socket.destroy()
    const sentBytes = socket.bytesWritten - socket.writableLength - unsentBytes
    const readBytes = isWriting ? 0 : socket.bytesRead - socket.readableLength
    const position = socket.writableFinished ? Number.POSITIVE_INFINITY : sentBytes + readBytes
    if (position === deadline?.position) return
    deadline?.cancel()
    const cancel = closeAfter(socket, socket.writableFinished ? LINGER_MS : STALL_TIMEOUT_MS)
    this.#open.set(socket, { position, cancel })
  }
}
