/**
 * TCP keep-alive with Go's timing. By default, Node.js drops an idle connection once ten probes in
 * ten seconds are lost, and the other side is not told if the network is still down.
 */
import { Socket } from 'node:net'

const IDLE_MS = 30_000
const INTERVAL_MS = 15_000
/**
 * Lost probes after which a connection is dropped. Go sends 9, but older versions of Node.js always
 * send 10.
 */
const PROBES = 10
/**
 * How long keep-alive stays enabled for one probe, ms. This is shorter than Node's fixed probe
 * interval of one second, so that the kernel sends only one probe.
 */
const SLOT_MS = 250
const SLOT_COUNT = INTERVAL_MS / SLOT_MS

/** `setKeepAlive` in the versions of Node.js that accept an interval. */
type SetKeepAlive = (isOn: boolean, idleMs: number, intervalMs: number, probes: number) => void

/**
 * Spaces out the probes where Node.js cannot set their interval. Each socket has keep-alive enabled
 * for one slot per interval. Linux sends a probe as soon as keep-alive is enabled on a connection
 * that has been idle for long enough, and keeps counting lost probes while it is disabled.
 */
export class ProbePacer {
  readonly #slots = new Map<Socket, Set<Socket>>()
  readonly #ring = Array.from({ length: SLOT_COUNT }, () => new Set<Socket>())
  #enabledSlot = 0
  #filledSlot = 0
  #timer: NodeJS.Timeout | undefined

  add(socket: Socket): void {
    socket.setKeepAlive(false)
    if (this.#slots.has(socket) || socket.destroyed) return
    this.#filledSlot = (this.#filledSlot + 1) % SLOT_COUNT
    this.#slots.set(socket, (this.#ring[this.#filledSlot] ?? new Set()).add(socket))
    socket.once('close', () => this.#remove(socket))
    this.#timer ??= setInterval(() => this.#advance(), SLOT_MS).unref()
  }

  #remove(socket: Socket): void {
    this.#slots.get(socket)?.delete(socket)
    this.#slots.delete(socket)
    if (this.#slots.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #advance(): void {
    for (const socket of this.#ring[this.#enabledSlot] ?? []) socket.setKeepAlive(false)
    this.#enabledSlot = (this.#enabledSlot + 1) % SLOT_COUNT
    for (const socket of this.#ring[this.#enabledSlot] ?? []) socket.setKeepAlive(true, IDLE_MS)
  }
}

/**
 * Probes are paced only on Linux. Other systems restart the idle time whenever keep-alive is
 * enabled, and so would never send a probe.
 */
const pacer =
  process.platform === 'linux' && Socket.prototype.setKeepAlive.length < 4
    ? new ProbePacer()
    : undefined

/**
 * Probes the connection after 30 s of silence and then every 15 s, and drops it after ten lost
 * probes. Call it again if anything else has changed the socket's keep-alive, and in a thread that
 * has received the socket. Has no effect on a Unix socket.
 */
export function enableKeepAlive(socket: Socket): void {
  if (socket.connecting) socket.once('connect', () => enableKeepAlive(socket))
  else if (pacer !== undefined) pacer.add(socket)
  else (socket.setKeepAlive as SetKeepAlive).call(socket, true, IDLE_MS, INTERVAL_MS, PROBES)
}
