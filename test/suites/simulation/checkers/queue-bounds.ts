import type { LogIndex } from '../../../../src/base/ids.js'
import type { Member } from '../../../../src/member/member.js'
import { APPLY_LAG_ENTRIES_MAX } from '../../../../src/member/member-settings.js'
import { STREAM_BYTES_MAX } from '../../../../src/member/watch/watch-limits.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker } from './checker.js'

/**
 * Entries that one event-loop iteration may commit before the limit on unapplied entries is
 * checked.
 */
const APPLY_SLACK_ENTRIES = 1000
/** Checks once per this many events, which still finds unbounded growth. */
const STRIDE = 64
/** Snapshots and iterators of one engine: a few readers, one compaction, one snapshot per peer. */
const HANDLES_MAX = 64
/** Pending events in the whole simulation. */
const EVENTS_MAX = 100_000

/** Every queue of a member stays within its named maximum. */
export class QueueBounds implements Checker {
  readonly #world: World
  /** A member's commit index when it was first checked: the entries that it had to replay. */
  readonly #repeated = new WeakMap<Member, LogIndex>()
  #count = 0

  constructor(world: World) {
    this.#world = world
  }

  afterEvent(place: SimulatedNode): void {
    if (++this.#count % STRIDE !== 0) return
    const { member } = place
    if (member === undefined || !member.isServing) return
    const { hub } = member
    // After a start, all entries since the snapshot are replayed, however many there are.
    const repeated = this.#repeated.get(member) ?? member.committedIndex
    this.#repeated.set(member, repeated)
    const lag = member.committedIndex - Math.max(member.appliedIndex, repeated)
    this.#bound(
      place,
      'unapplied entries',
      Math.max(0, lag),
      APPLY_LAG_ENTRIES_MAX + APPLY_SLACK_ENTRIES,
    )
    this.#bound(place, 'watch events', hub.pendingEventCount, hub.streamCount * STREAM_BYTES_MAX)
    this.#bound(place, 'slow watchers', hub.slowWatcherCount, hub.watcherCount)
    this.#bound(place, 'engine handles', place.engines.openHandles, HANDLES_MAX)
    this.#bound(place, 'events of the world', this.#world.queue.size, EVENTS_MAX)
  }

  #bound(place: SimulatedNode, name: string, value: number, max: number): void {
    if (value > max || value < 0)
      this.#world.fail('queue-bounds', `member ${place.place} has ${value} ${name} of ${max}`)
  }
}
