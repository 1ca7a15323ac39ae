import type { LeaseId } from '../../../src/base/ids.js'
import { Lessor } from '../../../src/core/lease/lessor.js'
import { NamedSlots } from '../../base/keys/named-slots.js'

/** A lessor without an MVCC store, with methods that take keys instead of slots. */
export class KeyedLessor extends Lessor {
  readonly #slots = new NamedSlots()

  constructor(...options: ConstructorParameters<typeof Lessor>) {
    super(...options)
    this.useKeys(this.#slots.arena)
  }

  attachKey(id: LeaseId, key: string): void {
    this.attach(id, key, this.#slots.slotOf(key))
  }

  detachKeys(keys: readonly string[]): void {
    for (const key of keys) this.detach(this.#slots.slotOf(key))
  }

  leaseOfKey(key: string): LeaseId {
    return this.leaseOf(this.#slots.slotOf(key))
  }

  /** The keys in the order in which a revocation deletes them. */
  revokedKeys(id: LeaseId): string[] {
    return [...this.slotChunksOf(id)].flatMap((slots) => [...this.#slots.arena.list(slots)])
  }
}
