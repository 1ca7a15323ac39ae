/**
 * Raft assumes that storage never loses what it has acknowledged. Restoring old files breaks that
 * assumption, and these rules limit the damage.
 */
import { type LogIndex, logIndex, type MemberId, nextIndex } from '../../base/ids.js'
import type { Entry } from '../../wire/raftpb.js'
import type { LogPosition } from './log-position.js'
import type { RaftMessage } from './message.js'
import type { RaftLog } from './raft-log.js'

/** The leader of `term` has reported that this member acknowledged `index`, which its log lacks. */
export interface Rollback extends LogPosition {
  readonly leader: MemberId
}

/** This member ran before, and has lost its whole log; see empty-member.ts. */
export interface DataLoss {
  /** The other voters at the time at which the loss was detected. */
  readonly otherVoters: readonly MemberId[]
}

/** Whether a log that ends at `one` is more up to date than one that ends at `other` (§5.4.1). */
export const isAfter = (one: LogPosition, other: LogPosition): boolean =>
  one.term > other.term || (one.term === other.term && one.index > other.index)

/**
 * Whether a candidate has every committed entry that the voter has forgotten. The voter may have
 * acknowledged more entries than the leader reported, so only that leader's log, and logs that end
 * in a later term, qualify.
 */
export const hasForgottenEntries = (
  { from, logTerm: term, index }: RaftMessage,
  rollback: Rollback,
): boolean =>
  term > rollback.term || (from === rollback.leader && !isAfter(rollback, { term, index }))

function entryAt(log: RaftLog, index: LogIndex): Entry | undefined {
  const found = log.slice(index, nextIndex(index), Number.POSITIVE_INFINITY)
  return found === 'compacted' ? undefined : found[0]
}

/**
 * Whether two entries with the same index and term differ. That can happen, because restored
 * members can use a term twice.
 */
export type AreDifferent = (own: Entry, sent: Entry, append: RaftMessage) => boolean

/**
 * The index of the first entry in a current leader's MsgApp that cannot belong to this log's
 * history. The cost is linear in the number of sent entries that the log already has, which is
 * usually zero.
 */
export function findDivergence(
  log: RaftLog,
  append: RaftMessage,
  areDifferent: AreDifferent,
): LogIndex | undefined {
  for (const sent of append.entries) {
    const { index, term } = sent
    if (index > log.lastIndex()) return undefined
    const own = entryAt(log, index)
    if (own === undefined) {
      // Terms never decrease within a log.
      if (term > log.termOrZero(logIndex(log.firstIndex() - 1))) return index
    } else if (own.term !== term) return index <= log.committed ? index : undefined
    else if (areDifferent(own, sent, append)) return index
  }
  return undefined
}

/**
 * The maximum number of entries by which a hint is lowered, to skip the empty entries of elections.
 */
const OVERLAP_MAX = 8

/**
 * Lowers the hint in a rejection, so that the leader resends one entry with a client's request,
 * which `findDivergence` can compare.
 */
export function withOverlap(log: RaftLog, hint: LogPosition): LogPosition {
  const first = Math.max(log.firstIndex(), hint.index - OVERLAP_MAX + 1)
  for (let at: number = hint.index; at >= first; at--) {
    const entry = entryAt(log, logIndex(at))
    if (entry?.type !== 'EntryNormal' || entry.data.length === 0) continue
    const index = logIndex(at - 1)
    return { index, term: log.termOrZero(index) }
  }
  return hint
}
