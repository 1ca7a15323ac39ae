import type { TombstoneRun } from '../rows.js'
import { deleteEvent, type StoreEvent } from '../store-event.js'

/** A bulk deletion, with the total size of its tombstones' values. */
export interface SizedRun extends TombstoneRun {
  readonly valueBytes: number
}

/**
 * The events of one transaction, in order. Those of a large deletion are created lazily, because
 * most have no watcher.
 */
export class ChangeList implements Iterable<StoreEvent> {
  readonly #parts: (StoreEvent | SizedRun)[] = []
  #length = 0

  get length(): number {
    return this.#length
  }

  get parts(): readonly (StoreEvent | SizedRun)[] {
    return this.#parts
  }

  add(event: StoreEvent): void {
    this.#parts.push(event)
    this.#length++
  }

  addTombstones(run: SizedRun): void {
    this.#parts.push(run)
    this.#length += run.keys.length
  }

  /** The event with this sub revision; undefined if it belongs to a bulk deletion. */
  eventAt(sub: number): StoreEvent | undefined {
    const parts = this.#parts
    let low = 0
    let high = parts.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((parts[middle] as StoreEvent | SizedRun).sub < sub) low = middle + 1
      else high = middle
    }
    const part = parts[low]
    return part?.sub === sub && !('keys' in part) ? part : undefined
  }

  *[Symbol.iterator](): Generator<StoreEvent> {
    for (const part of this.#parts) {
      if (!('keys' in part)) {
        yield part
        continue
      }
      const { main, keys } = part
      let { sub } = part
      for (const key of keys) yield deleteEvent(key, { main, sub: sub++ })
    }
  }
}
