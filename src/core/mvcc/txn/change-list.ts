import type { TombstoneRun } from '../rows.js'
import { deleteEvent, type StoreEvent } from '../store-event.js'

/**
 * The events of one transaction, in order. Those of a large deletion are created lazily, because
 * most have no watcher.
 */
export class ChangeList implements Iterable<StoreEvent> {
  readonly #parts: (StoreEvent | TombstoneRun)[] = []
  #length = 0

  get length(): number {
    return this.#length
  }

  get parts(): readonly (StoreEvent | TombstoneRun)[] {
    return this.#parts
  }

  add(event: StoreEvent): void {
    this.#parts.push(event)
    this.#length++
  }

  addTombstones(run: TombstoneRun): void {
    this.#parts.push(run)
    this.#length += run.keys.length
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
