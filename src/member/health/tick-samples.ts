import { invariant } from '../../base/invariant.js'

/** The values that a counter had at the most recent ticks. */
export class TickSamples {
  readonly #values: Float64Array
  #newest = 0

  constructor(ticksMax: number) {
    this.#values = new Float64Array(ticksMax + 1)
  }

  /** Called once per tick. */
  record(value: number): void {
    this.#newest = (this.#newest + 1) % this.#values.length
    this.#values[this.#newest] = value
  }

  /** The value `ticks` before the newest one; 0 before the first tick. */
  ago(ticks: number): number {
    const { length } = this.#values
    invariant(ticks < length, 'the tick history covers the requested period')
    return this.#values[(this.#newest + length - ticks) % length] ?? 0
  }
}
