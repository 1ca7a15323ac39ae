import { clusterId } from '../../../../src/base/ids.js'
import { Membership } from '../../../../src/core/membership/membership.js'
import { ConfChange, type ConfState } from '../../../../src/wire/raftpb.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker, Commit } from './checker.js'

/** The limit that the simulated members use. */
const LEARNERS_MAX = 1

export interface Configuration {
  /** The configuration applies from the next entry on. */
  readonly index: number
  readonly voters: ReadonlySet<bigint>
  readonly learners: ReadonlySet<bigint>
}

/** Before the first change. */
export const NOBODY: Configuration = { index: 0, voters: new Set(), learners: new Set() }

/**
 * The voters are determined only by committed membership changes: one member at a time, in log
 * order, and only once the change is committed.
 */
export class MembershipChanges implements Checker {
  readonly #world: World
  /** One for each change that was committed, oldest first. */
  readonly #configurations: Configuration[] = [NOBODY]

  /** Decides which changes are valid. */
  readonly #rules = new Membership({ clusterId: clusterId(0n), learnersMax: LEARNERS_MAX })
  /** The entry in which each request took effect, by request id. */
  readonly #appliedAt = new Map<bigint, number>()

  constructor(world: World) {
    this.#world = world
  }

  /**
   * The voter sets that may have been counted for an entry. The last change may still be in
   * progress.
   */
  configurationsAt(index: number): readonly ReadonlySet<bigint>[] {
    const { length } = this.#configurations
    const found: ReadonlySet<bigint>[] = []
    for (let at = length - 1; at >= 0 && found.length < 2; at--) {
      const configuration = this.#configurations[at]
      if (configuration === undefined || configuration.index >= index) continue
      if (configuration.voters.size > 0) found.push(configuration.voters)
    }
    return found
  }

  /** The configuration after the last committed change. */
  get last(): Configuration {
    return this.#configurations.at(-1) ?? NOBODY
  }

  onCommitted({ entry }: Commit): void {
    if (entry.type !== 'EntryConfChange') return
    const change = ConfChange.decode(entry.data)
    const verdict = this.#rules.validate(change)
    if (verdict.kind !== 'valid') return
    const first = this.#appliedAt.get(change.id)
    if (first !== undefined)
      this.#world.fail(
        'applied-twice',
        `entries ${first} and ${entry.index} carry the same membership change`,
      )
    // The changes that bootstrap a cluster have no request id.
    if (change.id !== 0n) this.#appliedAt.set(change.id, entry.index)
    this.#rules.apply(verdict.change, { tree: undefined, rows: undefined })
    const { last } = this
    const voters = new Set<bigint>(this.#rules.votingMembers().map(({ id }) => id))
    const learners = new Set<bigint>(this.#rules.learners().map(({ id }) => id))
    this.#configurations.push({ index: entry.index, voters, learners })
    const changed = [...voters, ...last.voters].filter(
      (id) => voters.has(id) !== last.voters.has(id),
    )
    if (changed.length > 1)
      this.#world.fail('membership', `entry ${entry.index} changes ${changed.length} voters`)
  }

  onConfiguration(place: SimulatedNode, state: ConfState): void {
    const { voters, votersOutgoing, learners } = state
    if (votersOutgoing.length > 0)
      this.#world.fail('membership', `member ${place.place} is in a joint configuration`)
    for (const { voters: wanted, learners: known } of this.#configurations) {
      const isThis =
        voters.length === wanted.size &&
        learners.length === known.size &&
        voters.every((id) => wanted.has(id)) &&
        learners.every((id) => known.has(id))
      if (isThis) return
    }
    this.#world.fail(
      'membership',
      `member ${place.place} uses the voters ${voters.map((id) => id.toString(16)).join(' ')}, which no committed change made`,
    )
  }
}
