import type { TLSSocket } from 'node:tls'
import { setInterval } from '../timers.js'

/** How often open connections are compared with the trusted CAs and the revocation lists, ms. */
export const TRUST_CHECK_INTERVAL_MS = 30_000

/** Checks a connection, and may close it. */
type Check = (socket: TLSSocket) => void

/** Runs a periodic check on each open connection. */
export class ConnectionRechecker {
  readonly #open = new Set<TLSSocket>()
  readonly #intervalMs: number
  readonly #beginPass: () => Check
  #timer: NodeJS.Timeout | undefined

  /** `beginPass` is called every `intervalMs`, and its result for each open connection. */
  constructor(intervalMs: number, beginPass: () => Check) {
    this.#intervalMs = intervalMs
    this.#beginPass = beginPass
  }

  add(socket: TLSSocket): void {
    this.#open.add(socket)
    this.#timer ??= setInterval(() => {
      const check = this.#beginPass()
      for (const one of this.#open) check(one)
    }, this.#intervalMs).unref()
    socket.once('close', () => {
      this.#open.delete(socket)
      if (this.#open.size > 0) return
      clearInterval(this.#timer)
      this.#timer = undefined
    })
  }
}
