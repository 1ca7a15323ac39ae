import { lowerBound } from '../../base/collections/lower-bound.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'
import { EventList } from './event-list.js'
import type { EventField } from './shared-event.js'
import type { Watcher } from './watcher.js'

/**
 * Consecutive events that each watcher receives either all or none of, in two encodings.
 * `previous` includes prev_kv if any watcher of these keys wants it.
 */
interface Section {
  readonly type: StoreEvent['type']
  /** The keys lie between the bounds at this index and the one before it. */
  readonly boundIndex: number
  readonly plain: EventList
  readonly previous: EventList
}

/** The last events of a large revision, stored once instead of once for each watcher. */
export class RevisionTail {
  /** The keys at which the range of a watcher begins or ends, sorted. */
  readonly #bounds: readonly string[]
  /** The first key of each section. */
  readonly #keys: string[] = []
  readonly #sections: Section[] = []
  #isSorted = true

  constructor(watchers: readonly Watcher[]) {
    const bounds = watchers.flatMap(({ key, end }) => [key, end === '' ? `${key}\0` : end])
    this.#bounds = [...new Set(bounds)].sort()
  }

  add({ key, type }: StoreEvent, plain: EventField, previous: EventField): void {
    const at = lowerBound(this.#bounds, key)
    const boundIndex = this.#bounds[at] === key ? at + 1 : at
    let section = this.#sections.at(-1)
    if (section?.boundIndex !== boundIndex || section.type !== type) {
      section = { type, boundIndex, plain: new EventList(), previous: new EventList() }
      this.#isSorted &&= key > (this.#keys.at(-1) ?? '')
      this.#keys.push(key)
      this.#sections.push(section)
    }
    section.plain.add(plain)
    section.previous.add(previous)
  }

  /**
   * The number of sections that `eventsFor` may scan without a match. It is 0 if the keys are
   * sorted, as the keys of one deletion are.
   */
  get scannedCount(): number {
    return this.#isSorted ? 0 : this.#keys.length
  }

  /** The events that match the range and the filters of one of the constructor's watchers. */
  eventsFor(watcher: Watcher): EventList {
    const keys = this.#keys
    const events = new EventList()
    for (let at = this.#isSorted ? lowerBound(keys, watcher.key) : 0; at < keys.length; at++) {
      const section = this.#sections[at] as Section
      const isCovered = watcher.covers(keys[at] as string)
      if (!isCovered && this.#isSorted) break
      if (isCovered && watcher.accepts(section))
        events.addAll(watcher.settings.wantsPrevious ? section.previous : section.plain)
    }
    return events
  }
}
