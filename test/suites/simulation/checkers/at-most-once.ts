import type { V3Request } from '../../../../src/wire/raft-envelope.js'
import type { Entry } from '../../../../src/wire/raftpb.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker, Commit } from './checker.js'

/**
 * A request is applied at most once. No two committed entries carry the same v3 or v2 request, and
 * no state machine applies a request id twice. Members retry membership changes, so those may be
 * committed twice; `MembershipChanges` checks that only one of the entries takes effect.
 */
export class AtMostOnce implements Checker {
  readonly #world: World
  /** By the checksum of their data, which includes the request id. */
  readonly #committed = new Map<number, Entry>()
  /** By state machine: after a restart or a snapshot, a new one may apply an entry again. */
  readonly #applied = new WeakMap<object, Set<bigint>>()

  constructor(world: World) {
    this.#world = world
  }

  onCommitted({ crc, entry }: Commit): void {
    if (entry.data.length === 0 || entry.type === 'EntryConfChange') return
    const first = this.#committed.get(crc)
    if (first !== undefined && Buffer.compare(first.data, entry.data) === 0)
      this.#world.fail(
        'applied-twice',
        `entries ${first.index} and ${entry.index} carry the same request`,
      )
    this.#committed.set(crc, entry)
  }

  onApplied({ member, place }: SimulatedNode, { id }: V3Request): void {
    if (member === undefined) return
    const { machine } = member.state
    const ids = this.#applied.get(machine) ?? new Set()
    if (ids.size === 0) this.#applied.set(machine, ids)
    if (ids.has(id))
      this.#world.fail('applied-twice', `member ${place} applies request ${id} again`)
    ids.add(id)
  }
}
