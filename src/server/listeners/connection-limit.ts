import { invariant } from '../../base/invariant.js'
import type { Log } from '../../ports/log.js'

/** A listening socket that a limit can pause. */
export interface Gate {
  /** Stops accepting, so that new clients wait. */
  pause(): void
  resume(): void
}

/** Accepting resumes when the maximum divided by this number is free. */
const HEADROOM_DIVISOR = 16
/** Minimum interval between warnings about the limit, ms. */
const WARNING_INTERVAL_MS = 60_000

/**
 * Limits the open connections of all listeners that share it. At the limit they stop accepting, and
 * they resume once enough connections have closed.
 */
export class ConnectionLimit {
  #max: number
  readonly #log: Log
  readonly #gates = new Set<Gate>()
  #count = 0
  #isFull = false
  #warnedAtMs = Number.NEGATIVE_INFINITY

  constructor(max: number, log: Log) {
    this.#max = max
    this.#log = log
  }

  get isFull(): boolean {
    return this.#isFull
  }

  /** How many connections may be open at once. */
  get max(): number {
    return this.#max
  }

  /** Whether every listener could use `count` more descriptors without reaching the limit. */
  hasSpare(count: number): boolean {
    return this.#count + count * this.#gates.size < this.#max
  }

  /** Reserves descriptors for another use. Call it before any connection is accepted. */
  reserve(count: number): void {
    invariant(count < this.#max, 'a reservation leaves a descriptor for connections')
    this.#max -= count
  }

  join(gate: Gate): void {
    this.#gates.add(gate)
  }

  add(): void {
    this.#count++
    if (this.#isFull || this.#count < this.#max) return
    this.#isFull = true
    for (const gate of this.#gates) gate.pause()
    const nowMs = performance.now()
    if (nowMs - this.#warnedAtMs < WARNING_INTERVAL_MS) return
    this.#warnedAtMs = nowMs
    this.#log.warn('no file descriptors left for more connections; clients wait', {
      connections: this.#count,
    })
  }

  remove(): void {
    this.#count--
    if (!this.#isFull || this.#count > this.#max - Math.ceil(this.#max / HEADROOM_DIVISOR)) return
    this.#isFull = false
    for (const gate of this.#gates) gate.resume()
  }
}
