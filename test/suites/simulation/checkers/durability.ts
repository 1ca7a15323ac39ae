import type { Member } from '../../../../src/member/member.js'
import type { Message } from '../../../../src/wire/raftpb.js'
import type { SimulatedNode } from '../node.js'
import type { World } from '../world/world.js'
import type { Checker, Commit } from './checker.js'
import { DurableLog } from './durable-log.js'
import type { MembershipChanges } from './membership-changes.js'

/** The term of the membership changes that start a new cluster's log. */
const FIRST_TERM = 1

interface Known {
  readonly log: DurableLog
  readonly lostDiskCount: number
  incarnation: number
  memberId: bigint | undefined
  /** The last observed disk state of the previous process. */
  before:
    | {
        readonly memberId: bigint | undefined
        readonly terms: readonly (number | undefined)[]
        readonly lastIndex: number
      }
    | undefined
}

/**
 * No vote, acknowledgement of entries or commit is announced before it is durable on the simulated
 * disk, and a restart preserves all of them.
 */
export class Durability implements Checker {
  readonly #world: World
  readonly #nodes: () => readonly SimulatedNode[]
  readonly #membership: MembershipChanges
  readonly #logs = new Map<SimulatedNode, Known>()

  constructor(world: World, nodes: () => readonly SimulatedNode[], membership: MembershipChanges) {
    this.#world = world
    this.#nodes = nodes
    this.#membership = membership
  }

  onMember(place: SimulatedNode, _member: Member): void {
    const { storage } = place
    const log = this.#logOf(place)
    // Startup itself checks the contents of a corrupted disk.
    if (place.isDamaged) return
    this.#expectKept(place, log)
    if (storage === undefined) return
    const { hardState } = storage.initialState()
    const kept = log.hardState
    if (kept !== undefined) {
      const isVoteKept =
        hardState.term > kept.term || kept.vote === 0n || kept.vote === hardState.vote
      if (hardState.term < kept.term || !isVoteKept)
        this.#fail(place, `started in term ${hardState.term}; its disk has term ${kept.term}`)
    }
    const last: number = storage.lastIndex()
    if (last !== log.lastIndex)
      this.#fail(place, `started with ${last} entries; its disk has ${log.lastIndex}`)
    for (let index = last; index >= storage.firstIndex(); index--) {
      const term = storage.term(index as ReturnType<typeof storage.lastIndex>)
      if (term === log.termAt(index)) continue
      this.#fail(
        place,
        `started with entry ${index} of term ${term}; its disk has term ${log.termAt(index)}`,
      )
      return
    }
  }

  onSent(from: SimulatedNode, message: Message): void {
    if (message.reject) return
    if (message.type === 'MsgVoteResp') this.#onVote(from, message.term, message.to)
    else if (message.type === 'MsgVote') this.#onVote(from, message.term, message.from)
    else if (message.type === 'MsgAppResp') this.#onAcknowledged(from, message)
  }

  onCommitted({ entry }: Commit, by: SimulatedNode): void {
    // A cluster's initial entries are committed by configuration, not by a quorum.
    if (entry.term === FIRST_TERM) return
    const configurations = this.#membership.configurationsAt(entry.index)
    const holders = new Set<bigint>()
    const present = new Set<bigint>()
    for (const node of this.#nodes()) {
      const { memberId } = node
      if (memberId === undefined) continue
      present.add(memberId)
      const mayHaveLostIt = node.isDamaged || node.hasLostDisk
      if (mayHaveLostIt || this.#logOf(node).holds(entry.index, entry.term)) holders.add(memberId)
    }
    for (const voters of configurations) {
      let count = 0
      // A removed member that is gone may have acknowledged the entry, and a leader that has not
      // applied the removal counts it. An election in either configuration needs one of the others.
      for (const voter of voters) if (holders.has(voter) || !present.has(voter)) count++
      if (count > voters.size / 2) return
    }
    if (configurations.length > 0)
      this.#fail(
        by,
        `committed entry ${entry.index} of term ${entry.term}, which only ${holders.size} disks have`,
      )
  }

  /**
   * Whatever was durable before the process started is still durable. Only a torn tail may be
   * dropped.
   */
  #expectKept(place: SimulatedNode, log: DurableLog): void {
    const known = this.#logs.get(place)
    const before = known?.before
    if (known === undefined || before === undefined) return
    known.before = undefined
    if (before.memberId !== place.memberId) return
    const { terms, lastIndex } = before
    for (let index = lastIndex; index > 0; index--) {
      const term = terms[index]
      if (term === undefined || log.holds(index, term)) continue
      // Overwritten after the last check, and read by the next process while the machine was
      // paused.
      if (log.isOverwritten(index, term)) continue
      this.#fail(place, `started without entry ${index} of term ${term}, which its disk had`)
      return
    }
  }

  /** A candidate votes for itself before it asks others. */
  #onVote(from: SimulatedNode, term: number, to: bigint): void {
    const { hardState } = this.#logOf(from)
    const isKept =
      hardState !== undefined &&
      (hardState.term > term || (hardState.term === term && hardState.vote === to))
    if (!isKept)
      this.#fail(
        from,
        `voted for ${to.toString(16)} in term ${term}; its disk has ${hardState?.term}/${hardState?.vote.toString(16)}`,
      )
  }

  #onAcknowledged(from: SimulatedNode, { term, index }: Message): void {
    const log = this.#logOf(from)
    const durableTerm = log.hardState?.term ?? 0
    if (durableTerm < term)
      this.#fail(from, `responded in term ${term}; its disk has term ${durableTerm}`)
    // A later leader may have overwritten the end of the log since.
    if (durableTerm === term && log.lastIndex < index)
      this.#fail(from, `acknowledged entry ${index}; its disk has ${log.lastIndex}`)
  }

  #fail(place: SimulatedNode, message: string): void {
    if (place.isDamaged) return
    this.#world.fail('durable-first', `member ${place.place} ${message}`)
  }

  #logOf(place: SimulatedNode): DurableLog {
    const { incarnation, lostDiskCount, memberId } = place
    let known = this.#logs.get(place)
    if (known?.lostDiskCount !== lostDiskCount) {
      const log = new DurableLog(place.disk)
      known = { log, lostDiskCount, incarnation, memberId, before: undefined }
      this.#logs.set(place, known)
    }
    // Another process may have repaired the end of the log, or the machine was replaced.
    if (known.incarnation !== incarnation) {
      const { log } = known
      known.before ??= { memberId: known.memberId, terms: log.terms, lastIndex: log.lastIndex }
      log.reset()
      known.incarnation = incarnation
    }
    known.memberId = memberId
    known.log.look()
    return known.log
  }
}
