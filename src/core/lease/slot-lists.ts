import { WordColumn } from '../../base/collections/columns.js'
import { invariant } from '../../base/invariant.js'
import type { KeyArena } from '../../base/keys/key-arena.js'

export const EMPTY_LIST = -1

/**
 * Short lists of slots in key order, which are linked through one column and so need no object. A
 * list is known by its first slot, and a slot is in at most one list. Each operation is linear.
 */
export class SlotLists {
  readonly #keys: KeyArena
  /** The next slot plus one. */
  readonly #links = new WordColumn()

  constructor(keys: KeyArena) {
    this.#keys = keys
  }

  slotsOf(list: number): number[] {
    const slots: number[] = []
    for (let slot = list; slot !== EMPTY_LIST; slot = this.#next(slot)) slots.push(slot)
    return slots
  }

  lengthOf(list: number): number {
    let length = 0
    for (let slot = list; slot !== EMPTY_LIST; slot = this.#next(slot)) length++
    return length
  }

  /** Adds a slot, and returns the list. */
  add(list: number, slot: number): number {
    if (list === EMPTY_LIST || this.#keys.compareSlots(slot, list) < 0)
      return this.#link(slot, list)
    return this.#link(list, this.add(this.#next(list), slot))
  }

  /** Removes a slot of the list, and returns the list. */
  remove(list: number, slot: number): number {
    invariant(list !== EMPTY_LIST, 'an attached key is among the keys of its lease')
    return list === slot ? this.#next(slot) : this.#link(list, this.remove(this.#next(list), slot))
  }

  #next(slot: number): number {
    return this.#links.get(slot) - 1
  }

  #link(slot: number, rest: number): number {
    this.#links.set(slot, rest + 1)
    return slot
  }
}
