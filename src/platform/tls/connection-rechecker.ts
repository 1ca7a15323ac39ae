import type { TLSSocket } from 'node:tls'
import { setInterval } from '../timers.js'

/** Checks a connection that was opened at `sinceMs`, and may close it. */
type Check = (socket: TLSSocket, sinceMs: number) => void

/** Runs a periodic check on each open connection. */
export class ConnectionRechecker {
  /** When each connection was opened, ms since 1970. */
  readonly #open = new Map<TLSSocket, number>()
  readonly #intervalMs: number
  readonly #beginPass: () => Check
  #timer: NodeJS.Timeout | undefined

  /** `beginPass` is called every `intervalMs`, and its result for each open connection. */
  constructor(intervalMs: number, beginPass: () => Check) {
    this.#intervalMs = intervalMs
    this.#beginPass = beginPass
  }

  add(socket: TLSSocket): void {
    this.#open.set(socket, Date.now())
    this.#timer ??= setInterval(() => {
      const check = this.#beginPass()
      for (const [one, sinceMs] of this.#open) check(one, sinceMs)
    }, this.#intervalMs).unref()
    socket.once('close', () => {
      this.#open.delete(socket)
      if (this.#open.size > 0) return
      clearInterval(this.#timer)
      this.#timer = undefined
    })
  }
}
