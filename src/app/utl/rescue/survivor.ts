/** What is left of a member, and what others have that it lacks. Pure questions. */
import type { ClusterId, MemberId } from '../../../base/ids.js'
import type { ClusterMember } from '../../../core/membership/cluster-member.js'
import { quorumOf } from '../../../core/membership/reconfiguration.js'
import type { Entry, HardState, Snapshot } from '../../../wire/raftpb.js'

/** Entries, and the snapshot that they continue. */
export interface Replayable {
  readonly snapshot: Snapshot | undefined
  readonly entries: readonly Entry[]
}

export interface Survivor {
  readonly dataDir: string
  readonly walDir: string
  readonly id: MemberId
  readonly clusterId: ClusterId
  /** The members as this one knew them; its own name is among them. */
  readonly members: readonly ClusterMember[]
  readonly snapshot: Snapshot | undefined
  /** The entries behind the snapshot. */
  readonly entries: readonly Entry[]
  /** What brings a backend that is older than the snapshot up to it. */
  readonly catchUp?: Replayable | undefined
  /** The commit index covers what the store has applied. */
  readonly hardState: HardState
  /** Of the store. The log may have more behind it. */
  readonly applied: number
  readonly revision: number
  readonly keys: number
}

interface Position {
  readonly term: number
  readonly index: number
}

/** The end of the log. */
export function endOf({ entries, snapshot }: Survivor): Position {
  return entries.at(-1) ?? snapshot?.metadata ?? { term: 0, index: 0 }
}

/** As members vote (Raft §5.4.1): the later term, then the longer log; then the newer store. */
function compare(one: Survivor, other: Survivor): number {
  const [ours, theirs] = [endOf(one), endOf(other)]
  return ours.term - theirs.term || ours.index - theirs.index || one.applied - other.applied
}

/** The newest first. */
export const newestFirst = (survivors: readonly Survivor[]): readonly Survivor[] =>
  survivors.toSorted((one, other) => compare(other, one))

const beginOf = ({ snapshot }: Survivor): number => snapshot?.metadata.index ?? 0

/** Undefined where the log does not say it. */
function termAt(survivor: Survivor, index: number): number | undefined {
  const begin = beginOf(survivor)
  if (index === begin) return survivor.snapshot?.metadata.term ?? 0
  return survivor.entries[index - begin - 1]?.term
}

/** What one log has that another one lacks. */
export interface Missing {
  readonly count: number
  /** Those of them that are known to be committed: they may have been acknowledged, all of them. */
  readonly committed: number
  /** Those that are in the log still; a snapshot may stand for the others. */
  readonly entries: readonly Entry[]
}

/** The last entry that two logs share: from there back they are equal (Raft §5.3). */
function lastShared(one: Survivor, other: Survivor): number {
  const floor = Math.max(beginOf(one), beginOf(other))
  let index = Math.min(endOf(one).index, endOf(other).index)
  while (index > floor && termAt(one, index) !== termAt(other, index)) index -= 1
  return index
}

export function missingIn(survivor: Survivor, other: Survivor): Missing {
  const shared = lastShared(survivor, other)
  const entries = other.entries.filter(({ index }) => index > shared)
  const committedTo = Math.min(other.hardState.commit, endOf(other).index)
  return {
    count: endOf(other).index - shared,
    committed: Math.max(0, committedTo - shared),
    entries,
  }
}

/** How many of those that vote are here, by the list of the newest one. */
export interface Coverage {
  readonly here: number
  readonly voters: number
  /** Then every acknowledged write is here, and the members can go on as they are. */
  readonly isQuorum: boolean
}

export function coverageOf(newest: Survivor, survivors: readonly Survivor[]): Coverage {
  const voters = newest.members.filter(({ isLearner }) => !isLearner)
  const here = voters.filter(({ id }) => survivors.some((one) => one.id === id)).length
  return { here, voters: voters.length, isQuorum: here > 0 && here >= quorumOf(voters.length) }
}
