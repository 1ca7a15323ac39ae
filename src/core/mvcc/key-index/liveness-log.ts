import { threshold } from '../../../base/fault-injection/buggify.js'

/** Changes that are kept. Visiting all of them takes about a millisecond. */
const CHANGES_MAX = 16_384

/**
 * The most recent creations and deletions of keys, in a ring. The number of keys at a past revision
 * is the current number, corrected by the changes since. Updates do not affect it.
 */
export class LivenessLog {
  readonly #capacity = threshold('range/liveness-changes', CHANGES_MAX)
  readonly #mains = new Float64Array(this.#capacity)
  /** The slot of a created key, or the bitwise complement of a deleted key's slot. */
  readonly #slots = new Int32Array(this.#capacity)
  #addedCount = 0
  /** The ring has every change after this revision. */
  #completeAfter = 0

  /** Records a change. Changes come in revision order. */
  add(slot: number, main: number, isLive: boolean): void {
    const at = this.#addedCount++ % this.#capacity
    this.skipTo(this.#mains[at] as number)
    this.#mains[at] = main
    this.#slots[at] = isLive ? slot : ~slot
  }

  /** Notes that changes up to this revision are missing. */
  skipTo(main: number): void {
    this.#completeAfter = Math.max(this.#completeAfter, main)
  }

  /** Number of changes after a revision; infinite if some are missing. Cost: O(log n). */
  countAfter(main: number): number {
    if (main < this.#completeAfter) return Number.POSITIVE_INFINITY
    let low = Math.max(0, this.#addedCount - this.#capacity)
    let high = this.#addedCount
    while (low < high) {
      const middle = low + ((high - low) >>> 1)
      if ((this.#mains[middle % this.#capacity] as number) <= main) low = middle + 1
      else high = middle
    }
    return this.#addedCount - low
  }

  /** Creations minus deletions of the selected slots, among the newest `count` changes. */
  growth(count: number, isSelected: (slot: number) => boolean): number {
    let growth = 0
    for (let at = this.#addedCount - count; at < this.#addedCount; at++) {
      const slot = this.#slots[at % this.#capacity] as number
      if (isSelected(slot < 0 ? ~slot : slot)) growth += slot < 0 ? -1 : 1
    }
    return growth
  }
}
