import { threshold } from '../../../base/fault-injection/buggify.js'
import type { ReadAllowance } from '../range/range-query.js'

/** The work of one slice, which takes a few milliseconds. */
const SLICE_KEYS_MAX = 4096
const SLICE_BYTES_MAX = 4 * 1024 * 1024

/** The keys that the current slice of a write may still visit or change, and its bytes to read. */
export class SliceAllowance implements ReadAllowance {
  keys = 0
  bytes = 0

  constructor() {
    this.refill()
  }

  get isSpent(): boolean {
    return this.keys <= 0 || this.bytes <= 0
  }

  refill(): void {
    this.keys = threshold('txn/slice-keys', SLICE_KEYS_MAX)
    this.bytes = SLICE_BYTES_MAX
  }

  /** Ends the slice: `yield* allowance.nextSlice()`. */
  *nextSlice(): Generator<void, void, void> {
    yield
    this.refill()
  }
}
