import { setTimeout } from '../../platform/timers.js'
import { leaseNowMs } from './lease-clock.js'

/** Longest interval between expiry checks. Timers stop while the machine is suspended. */
const CHECK_INTERVAL_MS = 1000

const LOST_TEXT = 'the lease has ended, or could not be renewed in time'

/**
 * Tracks until when a lease is certainly valid, by the holder's clock. The server counts the TTL
 * from when it receives a request, so counting from when it was sent is conservative.
 */
export class LeaseLife {
  readonly #lost = new AbortController()
  readonly #nowMs: () => number
  #untilMs: number
  #timer: NodeJS.Timeout | undefined
  #isReleased = false

  /** `untilMs` is on the clock of `nowMs`. */
  constructor(untilMs: number, nowMs = leaseNowMs) {
    this.#untilMs = untilMs
    this.#nowMs = nowMs
    checkOnRead(this.#lost.signal, () => this.#checkExpiry())
    this.#scheduleCheck()
  }

  /**
   * Aborted once the lease may have expired. Reading `aborted` checks the clock, so it is correct
   * even if the process was paused and no timer has run yet.
   */
  get lost(): AbortSignal {
    return this.#lost.signal
  }

  get untilMs(): number {
    return this.#untilMs
  }

  /** Records a renewal for `ttlSeconds`, whose request was sent at `sentMs`. */
  prolong(sentMs: number, ttlSeconds: number): void {
    // A lease that may have expired stays lost.
    if (this.lost.aborted) return
    this.#untilMs = Math.max(this.#untilMs, sentMs + ttlSeconds * 1000)
  }

  /** The lease has expired, or is no longer renewed. */
  end(): void {
    clearTimeout(this.#timer)
    if (!this.#isReleased) this.#lost.abort(new Error(LOST_TEXT))
  }

  /** The holder released the lease, so its end is not reported as a loss. */
  leave(): void {
    this.#checkExpiry()
    this.#isReleased = true
    clearTimeout(this.#timer)
  }

  #checkExpiry(): void {
    if (!this.#isReleased && this.#nowMs() >= this.#untilMs) this.end()
  }

  #scheduleCheck(): void {
    const leftMs = Math.max(0, this.#untilMs - this.#nowMs())
    this.#timer = setTimeout(
      () => {
        // Reading `aborted` checks for expiry.
        if (!this.lost.aborted && !this.#isReleased) this.#scheduleCheck()
      },
      Math.min(leftMs, CHECK_INTERVAL_MS),
    )
  }
}

/** Runs `check` before every read of the signal's `aborted` state. */
export function checkOnRead(signal: AbortSignal, check: () => void): void {
  const isAborted = (): boolean => Reflect.get(AbortSignal.prototype, 'aborted', signal) as boolean
  const aborted = (): boolean => {
    if (!isAborted()) check()
    return isAborted()
  }
  Object.defineProperties(signal, {
    aborted: { get: aborted },
    throwIfAborted: {
      value: (): void => {
        if (aborted()) throw signal.reason
      },
    },
  })
}
