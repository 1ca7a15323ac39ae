/** Pure functions that compare the surviving members' Raft logs. */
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
  /** The membership as this member knew it, including itself. */
  readonly members: readonly ClusterMember[]
  readonly snapshot: Snapshot | undefined
  /** The entries after the snapshot. */
  readonly entries: readonly Entry[]
  /** Entries that bring a backend that is older than the snapshot up to the snapshot. */
  readonly catchUp?: Replayable | undefined
  /** Its commit index covers what the backend has applied. */
  readonly hardState: HardState
  /** The backend's applied index. The WAL may have later entries. */
  readonly applied: number
  readonly revision: number
  readonly keys: number
}

interface Position {
  readonly term: number
  readonly index: number
}

/** The term and index of the last entry. */
export function endOf({ entries, snapshot }: Survivor): Position {
  return entries.at(-1) ?? snapshot?.metadata ?? { term: 0, index: 0 }
}

/** Orders as Raft votes (§5.4.1): by last term, then log length. The applied index breaks ties. */
function compare(one: Survivor, other: Survivor): number {
  const [ours, theirs] = [endOf(one), endOf(other)]
  return ours.term - theirs.term || ours.index - theirs.index || one.applied - other.applied
}

/** The newest first. */
export const newestFirst = (survivors: readonly Survivor[]): readonly Survivor[] =>
  survivors.toSorted((one, other) => compare(other, one))

const beginOf = ({ snapshot }: Survivor): number => snapshot?.metadata.index ?? 0

/** Undefined if the log does not contain that index. */
function termAt(survivor: Survivor, index: number): number | undefined {
  const begin = beginOf(survivor)
  if (index === begin) return survivor.snapshot?.metadata.term ?? 0
  return survivor.entries[index - begin - 1]?.term
}

/** The entries of one log that another lacks. */
export interface Missing {
  readonly count: number
  /** How many of them are known to be committed. Any of them may have been acknowledged. */
  readonly committed: number
  /** The entries that are still in the log. A snapshot may cover the others. */
  readonly entries: readonly Entry[]
}

/** The last index that two logs share. They are identical up to there (Raft §5.3). */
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

/** How many voters survived, according to the newest member's membership. */
export interface Coverage {
  readonly here: number
  readonly voters: number
  /** With a quorum, every acknowledged write has survived and the members can simply restart. */
  readonly isQuorum: boolean
}

export function coverageOf(newest: Survivor, survivors: readonly Survivor[]): Coverage {
  const voters = newest.members.filter(({ isLearner }) => !isLearner)
  const here = voters.filter(({ id }) => survivors.some((one) => one.id === id)).length
  return { here, voters: voters.length, isQuorum: here > 0 && here >= quorumOf(voters.length) }
}
