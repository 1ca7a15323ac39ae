import type { RawNode, Ready } from '../../../../src/core/raft/raw-node.js'
import type { Message } from '../../../../src/wire/raftpb.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker } from './checker.js'

/** A leader may stop waiting for a follower after 30 s of silence, so never sooner than this. */
const RETAINED_US_MIN = 25_000_000

/** The last snapshot that was sent to a follower that has not caught up since. */
interface SentSnapshot {
  readonly leader: SimulatedNode
  readonly incarnation: number
  readonly term: number
  readonly index: number
  readonly atUs: number
}

/**
 * A lagging member catches up under load. Until a follower that was sent a snapshot is within
 * `catchUpEntries` of its leader, it never needs another snapshot because the entries after the
 * first are gone. A leader with a memory limit for its Raft log is exempt.
 */
export class CatchUp implements Checker {
  readonly #world: World
  /** Both by the follower's id. */
  readonly #sent = new Map<bigint, SentSnapshot>()
  readonly #acknowledged = new Map<bigint, number>()

  constructor(world: World) {
    this.#world = world
  }

  onSnapshotSent(leader: SimulatedNode, { snapshot, term, to }: Message): void {
    const { incarnation, member } = leader
    if (member === undefined || snapshot === undefined) return
    const { catchUpEntries, logBytesMax, retention } = member.settings
    if (logBytesMax !== undefined || retention !== undefined) return
    const { index } = snapshot.metadata
    if ((this.#acknowledged.get(to) ?? 0) >= index - catchUpEntries) return
    this.#sent.set(to, { leader, incarnation, term, index, atUs: this.#world.nowUs })
  }

  onSent(_from: SimulatedNode, { from, index, reject, type }: Message): void {
    if (type !== 'MsgAppResp' || reject) return
    if (index > (this.#acknowledged.get(from) ?? 0)) this.#acknowledged.set(from, index)
    const leader = this.#sent.get(from)?.leader.member
    if (leader === undefined || index < leader.appliedIndex - leader.settings.catchUpEntries) return
    this.#world.mark('caught-up-after-snapshot')
    this.#sent.delete(from)
  }

  onReady(place: SimulatedNode, ready: Ready, core: RawNode): void {
    if (this.#sent.size === 0) return
    for (const { to, type } of ready.messages) {
      const sent = type === 'MsgSnap' ? this.#sent.get(to) : undefined
      if (sent === undefined) continue
      this.#sent.delete(to)
      const isSameLeader =
        sent.leader === place && sent.incarnation === place.incarnation && sent.term === core.term
      if (!isSameLeader || this.#world.nowUs - sent.atUs > RETAINED_US_MIN) continue
      const needed = Math.max(sent.index, this.#acknowledged.get(to) ?? 0) + 1
      const first = place.storage?.firstIndex() ?? 0
      if (first <= needed || core.basicStatus().softState.role !== 'leader') continue
      this.#world.fail(
        'catch-up',
        `member ${place.place} sent snapshot ${sent.index} to ${to.toString(16)}, which needs another one: entries ${needed} to ${first - 1} are gone`,
      )
    }
  }
}
