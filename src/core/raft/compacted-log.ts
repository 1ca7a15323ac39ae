import type { LogIndex, MemberId, Term } from '../../base/ids.js'
import type { Entry } from '../../wire/raftpb.js'

/**
 * A leader's access to the entries that its `RaftStorage` has compacted. No method blocks: what is
 * not at hand is fetched later, and the owner then calls `RawNode.resumeAppends`.
 */
export interface CompactedLog {
  /** Maximum payload in flight to a follower that is sent these entries, bytes. */
  readonly inflightBytesMax: number
  /**
   * The term of the entry at `index`, after which the follower's log is to be continued. With
   * 'unavailable', the follower gets a snapshot.
   */
  term(follower: MemberId, index: LogIndex): Term | 'pending' | 'unavailable'
  /**
   * Consecutive entries after `index`, whose term was just returned. They take at most `bytesMax`,
   * unless there is only one. Empty while they are being fetched.
   */
  entriesAfter(follower: MemberId, index: LogIndex, bytesMax: number): readonly Entry[]
  /** The highest index up to `index` whose term is at most `term`, or is not known yet. */
  findConflictByTerm(follower: MemberId, index: LogIndex, term: Term): LogIndex
}
