import type { TLSSocket } from 'node:tls'
import { setInterval } from '../timers.js'

/** Runs a periodic check on each open connection. */
export class ConnectionRechecker {
  /** When each connection was accepted, ms since 1970. */
  readonly #open = new Map<TLSSocket, number>()
  readonly #intervalMs: number
  readonly #check: (socket: TLSSocket, sinceMs: number) => void
  #timer: NodeJS.Timeout | undefined

  /** `check` is called for each open connection every `intervalMs`, and may close it. */
  constructor(intervalMs: number, check: (socket: TLSSocket, sinceMs: number) => void) {
    this.#intervalMs = intervalMs
    this.#check = check
  }

  add(socket: TLSSocket): void {
    this.#open.set(socket, Date.now())
    this.#timer ??= setInterval(() => {
      for (const [one, sinceMs] of this.#open) this.#check(one, sinceMs)
    }, this.#intervalMs)
    socket.once('close', () => {
      this.#open.delete(socket)
      if (this.#open.size > 0) return
      clearInterval(this.#timer)
      this.#timer = undefined
    })
  }
}
