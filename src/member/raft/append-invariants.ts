import type { LogIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry, HardState, Snapshot } from '../../wire/raftpb.js'

/**
 * Checks what the Raft core hands to the WAL, before it is written: a wrong hard state or a
 * replaced entry would otherwise show only after a restart. Takes constant time per write.
 */
export class AppendInvariants {
  #hardState: HardState
  #lastIndex: LogIndex

  /** Takes the state of the Raft log at startup. */
  constructor(hardState: HardState, lastIndex: LogIndex) {
    this.#hardState = hardState
    this.#lastIndex = lastIndex
  }

  /** Takes the writes in the order in which the Raft core produced them. */
  check(
    hardState: HardState | undefined,
    entries: readonly Entry[],
    snapshot: Snapshot | undefined,
  ): void {
    const before = this.#hardState
    if (snapshot !== undefined && snapshot.metadata.index > 0) {
      invariant(snapshot.metadata.index >= before.commit, 'a snapshot drops no committed entry')
      this.#lastIndex = snapshot.metadata.index
    }
    const first = entries[0]
    if (first !== undefined) {
      invariant(first.index > before.commit, 'a committed entry is not overwritten')
      invariant(first.index <= this.#lastIndex + 1, 'entries continue the Raft log without a gap')
      this.#lastIndex = (entries[entries.length - 1] ?? first).index
      invariant(this.#lastIndex === first.index + entries.length - 1, 'entries are consecutive')
    }
    if (hardState === undefined) return
    const { term, vote, commit } = hardState
    invariant(term >= before.term, 'the term does not decrease')
    const isVoteKept = term > before.term || before.vote === 0n || vote === before.vote
    invariant(isVoteKept, 'a vote does not change within a term')
    invariant(commit >= before.commit, 'the commit index does not decrease')
    invariant(commit <= this.#lastIndex, 'the commit index is within the Raft log')
    this.#hardState = hardState
  }
}
