import type { Duplex } from 'node:stream'
import type { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import { setTimeout } from '../../platform/timers.js'

/** What a connection reserves: its objects and a few small requests, bytes. */
const PLAIN_CONNECTION_BYTES = 16 * 1024
const TLS_CONNECTION_BYTES = 48 * 1024
/** Connections that are served beyond the budget, and for how long, ms. */
export const EXCESS_CONNECTIONS_MAX = 32
const EXCESS_CONNECTION_MS = 5000

/**
 * Reserves memory for client connections. A new connection may be a health check or an operator, so
 * a few that do not fit are still served briefly. The oldest of them makes room for the next.
 */
export class ConnectionMemory {
  readonly #budget: MemoryBudget
  readonly #bytes: number
  /** Oldest first, each with the timer that closes it. */
  readonly #excess = new Map<Duplex, NodeJS.Timeout>()

  constructor(budget: MemoryBudget, { hasTls }: Readonly<{ hasTls: boolean }>) {
    this.#budget = budget
    this.#bytes = hasTls ? TLS_CONNECTION_BYTES : PLAIN_CONNECTION_BYTES
  }

  /** Accounts for a new connection until its socket closes. */
  admit(socket: Duplex): void {
    if (this.#maybeReserve(socket)) return
    const [oldest] = this.#excess.keys()
    if (oldest !== undefined && this.#excess.size >= EXCESS_CONNECTIONS_MAX) this.#settle(oldest)
    this.#excess.set(socket, setTimeout(() => this.#settle(socket), EXCESS_CONNECTION_MS).unref())
    socket.once('close', () => this.#forget(socket))
  }

  /** Whether the connection has no reservation. It must then stay on this thread. */
  isExcess(socket: Duplex): boolean {
    return this.#excess.has(socket)
  }

  /** Whether any connection has no reservation. */
  get hasExcess(): boolean {
    return this.#excess.size > 0
  }

  /** Accounts for a connection that has moved to a client thread. */
  add(): void {
    this.#budget.reserve('connections', this.#bytes)
  }

  remove(): void {
    this.#budget.release('connections', this.#bytes)
  }

  #maybeReserve(socket: Duplex): boolean {
    if (!this.#budget.fits('connections', this.#bytes)) return false
    this.add()
    socket.once('close', () => this.remove())
    return true
  }

  /** Keeps an excess connection if it fits by now, and closes it otherwise. */
  #settle(socket: Duplex): void {
    this.#forget(socket)
    if (socket.destroyed || this.#maybeReserve(socket)) return
    this.#budget.recordRejection('connections')
    socket.destroy()
  }

  #forget(socket: Duplex): void {
    clearTimeout(this.#excess.get(socket))
    this.#excess.delete(socket)
  }
}
