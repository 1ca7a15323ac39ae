import { type LogIndex, logIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry, HardState } from '../../wire/raftpb.js'
import type { DurableWrite } from './wal-writer.js'

export interface CommitBarrierOptions {
  /** Raft's hard state at startup. */
  readonly hardState: HardState
  /** Whether the WAL holds that hard state. */
  readonly isDurable: boolean
  /** Appends to the WAL, after all earlier writes. May call `done` before it returns. */
  readonly write: (write: DurableWrite, done: () => void) => void
}

/**
 * Holds back a membership change until the WAL records that it is committed. Otherwise a power
 * failure could return this member to its previous voters, which may no longer form a quorum.
 */
export class CommitBarrier {
  readonly #write: CommitBarrierOptions['write']
  #hardState: HardState
  #durableCommit: LogIndex

  constructor({ hardState, isDurable, write }: CommitBarrierOptions) {
    this.#write = write
    this.#hardState = hardState
    this.#durableCommit = isDurable ? hardState.commit : logIndex(0)
  }

  onHardState(hardState: HardState): void {
    this.#hardState = hardState
  }

  onWritten({ hardState, mustSync }: DurableWrite): void {
    if (mustSync && hardState !== undefined) this.#durableCommit = hardState.commit
  }

  /** Whether the entry can be applied now. If not, `resume` is called once it can. */
  allows(entry: Entry, resume: () => void): boolean {
    if (entry.type === 'EntryNormal' || entry.index <= this.#durableCommit) return true
    const hardState = this.#hardState
    invariant(entry.index <= hardState.commit, 'an entry to apply is committed in the hard state')
    this.#write({ hardState, entries: [], mustSync: true }, resume)
    return entry.index <= this.#durableCommit
  }
}
