import { type LogIndex, type MemberId, ZERO_INDEX } from '../../../base/ids.js'
import type { ConfState } from '../../../wire/raftpb.js'
import { minIndex } from '../log-position.js'
import { type JointVoters, jointVoteResult } from '../quorum/joint.js'
import { majorityIndex, type VoteResult } from '../quorum/majority.js'
import { Inflights } from './inflights.js'
import { Progress } from './progress.js'

/** The members of the Raft group. `ConfChanger` checks the invariants. */
export interface TrackerConfig extends JointVoters {
  /** Leave the joint configuration as soon as entering it is applied. False unless joint. */
  readonly autoLeave: boolean
  /** Receive the log but are not part of any quorum. Disjoint from both sets of voters. */
  readonly learners: ReadonlySet<MemberId>
  /** Voters of the outgoing half that become learners when the joint configuration is left. */
  readonly learnersNext: ReadonlySet<MemberId>
}

const NO_MEMBERS: ReadonlySet<MemberId> = new Set()

export const EMPTY_CONFIG: TrackerConfig = {
  incoming: NO_MEMBERS,
  outgoing: NO_MEMBERS,
  autoLeave: false,
  learners: NO_MEMBERS,
  learnersNext: NO_MEMBERS,
}

/** Limits on the messages in flight to one follower. */
export type WindowLimits = Readonly<{ countMax: number; bytesMax: number }>

export const compareIds = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0)
export const sortedIds = (ids: Iterable<MemberId>): MemberId[] => [...ids].sort(compareIds)

/** The configuration, the progress of every member in it, and the votes of the current election. */
export class ProgressTracker {
  readonly window: WindowLimits
  readonly #joiningChecksMax: number
  /** Only `replace` writes these three fields. */
  config: TrackerConfig = EMPTY_CONFIG
  progress: ReadonlyMap<MemberId, Progress> = new Map()
  /** All members, learners included, by ascending id. */
  members: readonly Progress[] = []
  #votes = new Map<MemberId, boolean>()
  /** Recomputed on each configuration change, so that the hot paths need no sorting or lookups. */
  #incoming: readonly Progress[] = []
  #outgoing: readonly Progress[] = []
  #scratch: LogIndex[] = []

  /** `joiningChecksMax`: see `RaftConfig`. */
  constructor(window: WindowLimits, joiningChecksMax = 0) {
    this.window = window
    this.#joiningChecksMax = joiningChecksMax
  }

  /** Activates a validated configuration, with the progress of exactly its members. */
  replace(config: TrackerConfig, progress: ReadonlyMap<MemberId, Progress>): void {
    this.config = config
    this.progress = progress
    this.members = [...progress.values()].sort((a, b) => compareIds(a.id, b.id))
    this.#incoming = this.members.filter(({ id }) => config.incoming.has(id))
    this.#outgoing = this.members.filter(({ id }) => config.outgoing.has(id))
    const scratchCount = Math.max(this.#incoming.length, this.#outgoing.length)
    this.#scratch = new Array(scratchCount).fill(ZERO_INDEX)
  }

  /** Progress of a new member: optimistic about its log, and active until the next quorum check. */
  createProgress(id: MemberId, lastIndex: LogIndex, isLearner: boolean): Progress {
    const next = (lastIndex > 1 ? lastIndex : 1) as LogIndex
    const progress = new Progress({ id, next, isLearner, inflights: new Inflights(this.window) })
    progress.recentActive = true
    progress.joiningChecks = this.#joiningChecksMax
    return progress
  }

  isVoter(id: MemberId): boolean {
    return this.config.incoming.has(id) || this.config.outgoing.has(id)
  }

  /** Whether there is exactly one voter. */
  isSingleton(): boolean {
    return this.config.incoming.size === 1 && this.config.outgoing.size === 0
  }

  /** The voters of both halves, ascending. */
  voterIds(): MemberId[] {
    return sortedIds(new Set([...this.config.incoming, ...this.config.outgoing]))
  }

  confState(): ConfState {
    const { incoming, outgoing, learners, learnersNext, autoLeave } = this.config
    return {
      voters: sortedIds(incoming),
      learners: sortedIds(learners),
      votersOutgoing: sortedIds(outgoing),
      learnersNext: sortedIds(learnersNext),
      autoLeave,
    }
  }

  /** The highest index that a quorum has. O(voters), no allocation. */
  committedIndex(): LogIndex {
    const reached = this.#reachedBy(this.#incoming)
    return this.#outgoing.length === 0
      ? reached
      : minIndex(reached, this.#reachedBy(this.#outgoing))
  }

  #reachedBy(voters: readonly Progress[]): LogIndex {
    for (let i = 0; i < voters.length; i++) this.#scratch[i] = (voters[i] as Progress).match
    return majorityIndex(this.#scratch, voters.length)
  }

  /** Whether a quorum has been heard from since the last check. */
  isQuorumActive(): boolean {
    const votes = new Map<MemberId, boolean>()
    for (const { id, isLearner, recentActive } of this.members) {
      if (!isLearner) votes.set(id, recentActive)
    }
    return jointVoteResult(this.config, votes) === 'won'
  }

  /**
   * Whether a quorum lacks only newly added members, and no quorum is possible without `leader`. In
   * that case no other member can be elected meanwhile.
   */
  isQuorumJoining(leader: MemberId): boolean {
    const present = new Map<MemberId, boolean>()
    const others = new Map<MemberId, boolean>()
    for (const { id, isLearner, recentActive, joiningChecks } of this.members) {
      if (isLearner) continue
      present.set(id, recentActive || joiningChecks > 0)
      others.set(id, id !== leader)
    }
    return (
      jointVoteResult(this.config, present) === 'won' &&
      jointVoteResult(this.config, others) !== 'won'
    )
  }

  resetVotes(): void {
    this.#votes = new Map()
  }

  /** Only the first vote of each member counts. */
  recordVote(id: MemberId, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted)
  }

  tallyVotes(): Readonly<{ granted: number; rejected: number; result: VoteResult }> {
    let granted = 0
    let rejected = 0
    for (const { id, isLearner } of this.members) {
      const vote = this.#votes.get(id)
      if (isLearner || vote === undefined) continue
      if (vote) granted += 1
      else rejected += 1
    }
    return { granted, rejected, result: jointVoteResult(this.config, this.#votes) }
  }
}
