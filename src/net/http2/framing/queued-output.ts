import { type Part, PooledBuffer } from '../../../base/bytes/buffer-pool.js'
import { ownedBytes } from '../../../base/bytes/owned-bytes.js'
import type { MemoryBudget } from '../../../base/scheduling/memory-budget.js'

/** The objects that keep one part queued, bytes. */
const PART_OVERHEAD_BYTES = 224
/** Parts from this size are counted once, however many streams queue them. */
const SHARED_BYTES_MIN = 256
const LARGE_BUDGET_SHARE = 1 / 32

/**
 * Accounts for the response data that the streams of all connections have queued. The data exists
 * already, so it is never rejected here: senders check `isExhausted` before they produce more.
 */
export class QueuedOutput {
  readonly #budget: MemoryBudget
  /** How many queues hold each part. One watch event can be queued for thousands of streams. */
  readonly #holders = new Map<Part, number>()
  /** The copies that `own` has made, which the streams share like the originals. */
  readonly #copies = new WeakMap<Uint8Array, Uint8Array>()

  constructor(budget: MemoryBudget) {
    this.#budget = budget
  }

  get isExhausted(): boolean {
    return this.#budget.isExhausted('output')
  }

  /** Whether all output takes so much memory that blocked connections should add none. */
  get isLarge(): boolean {
    const budget = this.#budget
    return this.isExhausted || budget.bytesOf('output') > budget.bytesMax * LARGE_BUDGET_SHARE
  }

  hold(part: Part): void {
    this.#budget.reserve('output', this.#count(part, 1))
  }

  release(part: Part): void {
    this.#budget.release('output', this.#count(part, -1))
  }

  /**
   * Exchanges a held part for one that retains no larger buffer. A watch event is a view of a slab
   * with the events of all other watchers, and a client may not read it for hours.
   */
  own(part: Uint8Array): Uint8Array {
    if (part.length < SHARED_BYTES_MIN) return ownedBytes(part)
    const owned = this.#copies.get(part) ?? ownedBytes(part)
    if (owned === part) return part
    this.#copies.set(part, owned)
    this.release(part)
    this.hold(owned)
    return owned
  }

  /** A response was rejected, or a stream was reset, to limit the queued output. */
  recordRejection(): void {
    this.#budget.recordRejection('output')
  }

  /** Changes the number of holders, and returns the bytes that this adds or frees. */
  #count(part: Part, by: 1 | -1): number {
    const length = part instanceof PooledBuffer ? part.capacity : part.length
    if (length < SHARED_BYTES_MIN) return PART_OVERHEAD_BYTES + length
    const before = this.#holders.get(part) ?? 0
    if (before + by === 0) this.#holders.delete(part)
    else this.#holders.set(part, before + by)
    return PART_OVERHEAD_BYTES + (before === 0 || before + by === 0 ? length : 0)
  }
}
