import type { Prng } from './prng.js'

/** The additional latency of each operation on a slow disk, microseconds. */
const SLOW_US_MIN = 50_000
const SLOW_US_MAX = 1_500_000
/** Interval at which an operation checks whether its disk is still stalled, microseconds. */
const STALL_POLL_US = 100_000

/** Runs a task in the machine's current process, unless that process exits first. */
type Defer = (delayUs: number, task: () => void) => unknown

/** Slows down or stalls the asynchronous disk operations of one machine, across restarts. */
export class DiskDelays {
  readonly #defer: Defer
  #extraUs = 0
  #isStalled = false
  /** Whether single writes may take seconds, as the run's `disk.stallPerMille` says. */
  hasOutliers = true

  constructor(defer: Defer) {
    this.#defer = defer
  }

  stall(): void {
    this.#isStalled = true
  }

  slowDown(prng: Prng): void {
    this.#extraUs = prng.between(SLOW_US_MIN, SLOW_US_MAX)
  }

  heal(): void {
    this.#extraUs = 0
    this.#isStalled = false
  }

  /** Completes an asynchronous operation that takes `latencyUs` on a healthy disk. */
  complete(latencyUs: number, task: () => void): void {
    const finish = (): void => {
      if (this.#isStalled) this.#defer(STALL_POLL_US, finish)
      else task()
    }
    this.#defer(latencyUs + this.#extraUs, finish)
  }
}
