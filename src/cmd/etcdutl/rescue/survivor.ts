/** Pure functions that compare the surviving members' Raft logs. */
import type { ClusterId, MemberId } from '../../../base/ids.js'
import type { ClusterMember } from '../../../core/membership/cluster-member.js'
import { quorumOf } from '../../../core/membership/reconfiguration.js'
import type { HistoryId } from '../../../net/peer/context/history-id.js'
import type { Entry, Snapshot } from '../../../wire/raftpb.js'
import type { BackendCopy, BackendSource } from './backend-copy.js'
import type { SalvagedWal } from './salvage-wal.js'

/** What is left of one member. */
export interface Survivor
  extends Readonly<Pick<SalvagedWal, 'beginsEmpty' | 'corruptV3' | 'isEndLost'>> {
  readonly dataDir: string
  /** Only the WAL has the ids. Without it, this is NO_MEMBER unless the cluster has one member. */
  readonly id: MemberId
  readonly clusterId: ClusterId | undefined
  readonly historyId: HistoryId
  /** The membership as this member knew it, including itself. */
  readonly members: readonly ClusterMember[]
  /** The newest intact snapshot file. */
  readonly snapshot: Snapshot | undefined
  /** All intact entries in ascending order, also before the snapshot. There may be gaps. */
  readonly entries: readonly Entry[]
  /** The last entry that is known to be committed. */
  readonly commit: number
  /** The last entry in the WAL, the snapshot or the backend. */
  readonly end: { readonly term: number; readonly index: number }
  /** The newest backend's applied index. The WAL may have later entries. */
  readonly applied: number
  /** The newest first. */
  readonly backends: readonly BackendCopy[]
  /** Reads the live backend's files one by one, as a last resort. */
  readonly fragments: () => BackendSource
  /** What is missing or corrupt, one line each. */
  readonly damage: readonly string[]
}

/** Orders as Raft votes (§5.4.1): by last term, then log length. The applied index breaks ties. */
function compare(one: Survivor, other: Survivor): number {
  const [ours, theirs] = [one.end, other.end]
  return ours.term - theirs.term || ours.index - theirs.index || one.applied - other.applied
}

/** The newest first. */
export const newestFirst = (survivors: readonly Survivor[]): readonly Survivor[] =>
  survivors.toSorted((one, other) => compare(other, one))

/** The entry of a log at a backup's index, if its term is not the backup's. */
export function conflictWith({ entries }: Survivor, { position }: BackendCopy): Entry | undefined {
  // The backend of etcd 3.4 does not store the term.
  if (position.term === 0) return undefined
  return entries.find(({ index, term }) => index === position.index && term !== position.term)
}

/** Whether a backup may have replaced a log's uncommitted entries, but has no term to show it. */
export const mayConflictWith = ({ commit }: Survivor, { position }: BackendCopy): boolean =>
  position.term === 0 && position.index > commit

/** Drops the uncommitted entries if a backup shows that the cluster has replaced them. */
export function withoutReplacedEntries(one: Survivor, backups: readonly BackendCopy[]): Survivor {
  if (!backups.some((backup) => conflictWith(one, backup) !== undefined)) return one
  const entries = one.entries.filter(({ index }) => index <= one.commit)
  return { ...one, entries, end: { term: entries.at(-1)?.term ?? 0, index: one.commit } }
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
  const [ours, theirs] = [one, other].map(
    ({ entries }) => new Map<number, number>(entries.map(({ index, term }) => [index, term])),
  )
  const differs = (index: number): boolean => {
    const [a, b] = [ours?.get(index), theirs?.get(index)]
    return a !== undefined && b !== undefined && a !== b
  }
  let index = Math.min(one.end.index, other.end.index)
  while (differs(index)) index -= 1
  return index
}

export function missingIn(survivor: Survivor, other: Survivor): Missing {
  const shared = lastShared(survivor, other)
  const entries = other.entries.filter(({ index }) => index > shared)
  const committedTo = Math.min(other.commit, other.end.index)
  return {
    count: other.end.index - shared,
    committed: Math.max(0, committedTo - shared),
    entries,
  }
}

/** How many voters survived, according to the newest member's membership. */
interface Coverage {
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
