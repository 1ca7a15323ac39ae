import { invariant } from '../../base/invariant.js'
import type { Log } from '../../ports/log.js'

/** A listening socket as its limit sees it. */
export interface Gate {
  /** Lets new clients wait from now on. */
  pause(): void
  resume(): void
}

/** What has to be free before clients are accepted again: one part of the maximum in so many. */
const ROOM_PARTS = 16
/** Between two lines that say that clients wait, ms. */
const QUIET_MS = 60_000

/**
 * How many connections may be open at once, over all listeners that share the limit. At the limit
 * they stop to accept, and go on once there is room again.
 */
export class ConnectionLimit {
  #max: number
  readonly #log: Log
  readonly #gates = new Set<Gate>()
  #count = 0
  #isFull = false
  #toldMs = Number.NEGATIVE_INFINITY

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

  /** Sets descriptors aside for another use. Call it before any connection is accepted. */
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
    if (nowMs - this.#toldMs < QUIET_MS) return
    this.#toldMs = nowMs
    this.#log.warn('no file descriptors left for more connections; clients wait', {
      connections: this.#count,
    })
  }

  remove(): void {
    this.#count--
    if (!this.#isFull || this.#count > this.#max - Math.ceil(this.#max / ROOM_PARTS)) return
    this.#isFull = false
    for (const gate of this.#gates) gate.resume()
  }
}
