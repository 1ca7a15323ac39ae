import { uptime } from 'node:os'
import { monotonicMs } from '../../platform/timers.js'

/** The system clocks in ms, each with its own origin. */
export interface Clocks {
  /** Never goes back. On Linux it stops while the machine is suspended. */
  readonly monotonicMs: () => number
  /** Can be set to another time. */
  readonly wallMs: () => number
  /** Continues during a suspend. Much more expensive to read than the others. */
  readonly sinceBootMs: () => number
}

/** Smaller differences between the clocks are ignored, since they are not read simultaneously. */
const STEP_MS = 100

const SYSTEM: Clocks = {
  monotonicMs,
  wallMs: () => Date.now(),
  sinceBootMs: () => uptime() * 1000,
}

/**
 * A clock that also advances while the machine is suspended, because leases expire on the server
 * meanwhile. It never goes back, whatever the wall clock is set to.
 */
export class LeaseClock {
  readonly #clocks: Clocks
  readonly #bootedMs: number
  #wallStepMs: number
  #sleptMs = 0

  constructor(clocks: Clocks = SYSTEM) {
    this.#clocks = clocks
    const nowMs = clocks.monotonicMs()
    this.#bootedMs = clocks.sinceBootMs() - nowMs
    this.#wallStepMs = clocks.wallMs() - nowMs
  }

  nowMs(): number {
    const nowMs = this.#clocks.monotonicMs()
    const wallStepMs = this.#clocks.wallMs() - nowMs
    // The wall clock jumps after a suspend, but also when it is set. The boot clock tells which.
    if (Math.abs(wallStepMs - this.#wallStepMs) > STEP_MS) {
      this.#wallStepMs = wallStepMs
      const sleptMs = this.#clocks.sinceBootMs() - nowMs - this.#bootedMs
      if (sleptMs > this.#sleptMs + STEP_MS) this.#sleptMs = sleptMs
    }
    return nowMs + this.#sleptMs
  }
}

let clock: LeaseClock | undefined

/** The clock for all leases of this process. */
export function leaseNowMs(): number {
  clock ??= new LeaseClock()
  return clock.nowMs()
}
