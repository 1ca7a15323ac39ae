import type { LogIndex, MemberId } from '../../base/ids.js'
import type { Entry, HardState, Snapshot } from '../../wire/raftpb.js'
import type { RaftMessage } from './message.js'

export type RaftRole = 'follower' | 'candidate' | 'pre-candidate' | 'leader'

/** Volatile state that the caller may observe. Never persisted. */
export interface SoftState {
  /** The leader as this member sees it; 0 = unknown. */
  readonly lead: MemberId
  readonly role: RaftRole
}

/** The response to `readIndex`. The read may be served once the applied index reaches `index`. */
export interface ReadState {
  readonly index: LogIndex
  /** The context given to `readIndex`. */
  readonly context: Uint8Array
}

/**
 * Work for the caller. Synchronous mode: persist hardState, entries and snapshot (synced if
 * `mustSync`), only then send `messages`, apply `snapshot` and `committedEntries`, and call
 * `advance`. Asynchronous mode: the same work is in `messages`, addressed to LOCAL_APPEND_THREAD
 * and LOCAL_APPLY_THREAD. The other messages may be sent, and `ready` called again, immediately.
 */
export interface Ready {
  /** Present when it changed. */
  readonly softState: SoftState | undefined
  /** Present when it changed. */
  readonly hardState: HardState | undefined
  readonly readStates: readonly ReadState[]
  /** Consecutive entries to append. They replace any existing ones from their first index on. */
  readonly entries: readonly Entry[]
  /** To install before the entries. */
  readonly snapshot: Snapshot | undefined
  /** To apply, consecutive; at most maxCommittedSizePerReadyBytes, but at least one. */
  readonly committedEntries: readonly Entry[]
  readonly messages: readonly RaftMessage[]
  /** Whether hardState and entries must be durable, not only written, before messages are sent. */
  readonly mustSync: boolean
}
