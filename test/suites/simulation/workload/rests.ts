import type { Prng } from '../world/prng.js'

/** The mean time for which clients are busy between two idle periods, microseconds. */
const WORK_MEAN_US = 3_000_000

/**
 * The periods in which all clients are idle. An idle cluster behaves differently from a busy one,
 * and is cheap to simulate. Busy and idle periods alternate as drawn, regardless of when they are
 * queried.
 */
export class Rests {
  readonly #prng: Prng
  readonly #restMeanUs: number
  #isResting = false
  #untilUs = 0

  /** `restMeanMs` 0 = clients are never idle. */
  constructor(prng: Prng, restMeanMs: number) {
    this.#prng = prng
    this.#restMeanUs = restMeanMs * 1000
  }

  /**
   * The remainder of the current idle period, microseconds; 0 if clients are busy. Times must be
   * queried in order.
   */
  leftUs(nowUs: number): number {
    if (this.#restMeanUs === 0) return 0
    while (nowUs >= this.#untilUs) {
      this.#isResting = this.#untilUs > 0 && !this.#isResting
      this.#untilUs += 1 + this.#prng.skewed(this.#isResting ? this.#restMeanUs : WORK_MEAN_US)
    }
    return this.#isResting ? this.#untilUs - nowUs : 0
  }
}
