import { KeyArena } from '../../../src/base/keys/key-arena.js'

/** An arena in which each key has its position as its slot. */
export function arenaOf(keys: readonly string[]): KeyArena {
  const arena = new KeyArena()
  for (const [slot, key] of keys.entries()) arena.add(slot, key)
  return arena
}

/** Stands in for the key index: gives each key a slot when it is first named. */
export class NamedSlots {
  readonly arena = new KeyArena()
  readonly #slots = new Map<string, number>()

  slotOf(key: string): number {
    const slot = this.#slots.get(key) ?? this.#slots.size
    if (slot === this.#slots.size) this.arena.add(slot, key)
    this.#slots.set(key, slot)
    return slot
  }
}
