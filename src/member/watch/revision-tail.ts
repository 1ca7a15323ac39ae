import { lowerBound } from '../../core/mvcc/key-index/key-tree.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'
import type { EventField } from './shared-event.js'
import type { Watcher } from './watcher.js'

/** An event in two encodings. `previous` includes prev_kv if any watcher of the key wants it. */
type TailEvent = Readonly<{ type: StoreEvent['type']; plain: EventField; previous: EventField }>

/** The last events of a large revision, stored once instead of once for each watcher. */
export class RevisionTail {
  readonly #keys: string[] = []
  readonly #events: TailEvent[] = []
  #isSorted = true

  add(key: string, event: TailEvent): void {
    this.#isSorted &&= key > (this.#keys.at(-1) ?? '')
    this.#keys.push(key)
    this.#events.push(event)
  }

  /**
   * The number of events that `fieldsFor` may scan without a match. It is 0 if the keys are sorted,
   * as the keys of one deletion are.
   */
  get scannedCount(): number {
    return this.#isSorted ? 0 : this.#keys.length
  }

  /** The events that match the watcher's range and filters. */
  fieldsFor(watcher: Watcher): EventField[] {
    const keys = this.#keys
    const fields: EventField[] = []
    for (let at = this.#isSorted ? lowerBound(keys, watcher.key) : 0; at < keys.length; at++) {
      const event = this.#events[at] as TailEvent
      const isCovered = watcher.covers(keys[at] as string)
      if (!isCovered && this.#isSorted) break
      if (isCovered && watcher.accepts(event))
        fields.push(watcher.settings.wantsPrevious ? event.previous : event.plain)
    }
    return fields
  }
}
