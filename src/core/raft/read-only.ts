import { threshold } from '../../base/fault-injection/buggify.js'
import type { LogIndex, MemberId } from '../../base/ids.js'
import { NO_BYTES, type RaftMessage } from './message.js'

/**
 * Maximum number of reads waiting for a confirmation round, or for the first commit of a term.
 * Further ones are dropped, and their callers retry.
 */
export const PENDING_READS_MAX = 65_536
const ROUND_BYTES = 6

/** A read that waits for a quorum to confirm the leader (thesis 6.4). */
export interface PendingRead {
  readonly request: RaftMessage
  /** The leader's commit index when the read arrived. */
  readonly index: LogIndex
  /** The members that have confirmed. Values are always true; a Map is what vote counting takes. */
  readonly acks: Map<MemberId, boolean>
}

/**
 * The pending reads of a leader in one term, oldest first. Confirming one confirms all earlier
 * ones.
 *
 * Each read starts a round, and heartbeats carry the round number. They must not carry the reader's
 * context: a retried request reuses it, and a late response to the first heartbeat would then
 * confirm reads that began after that heartbeat was sent.
 */
export class ReadOnlyQueue {
  /** By round; a Map keeps the order of arrival. */
  readonly #pending = new Map<number, PendingRead>()
  #lastRound = 0

  /** Adds a read, already confirmed by `leader`. Does nothing if the queue is full. */
  add(request: RaftMessage, index: LogIndex, leader: MemberId): void {
    if (this.#pending.size >= threshold('raft/pending-reads', PENDING_READS_MAX)) return
    const acks = new Map<MemberId, boolean>().set(leader, true)
    this.#pending.set(++this.#lastRound, { request, index, acks })
  }

  /**
   * Records that `id` responded to the heartbeat with `context`. Returns all members that did;
   * undefined if no read is waiting for that round.
   */
  acknowledge(id: MemberId, context: Uint8Array): ReadonlyMap<MemberId, boolean> | undefined {
    return this.#pending.get(roundOf(context))?.acks.set(id, true)
  }

  /** Removes and returns the read of the round in `context`, and all earlier ones. */
  takeUpTo(context: Uint8Array): readonly PendingRead[] {
    const last = roundOf(context)
    if (!this.#pending.has(last)) return []
    const taken: PendingRead[] = []
    for (const [round, read] of this.#pending) {
      if (round > last) break
      taken.push(read)
      this.#pending.delete(round)
    }
    return taken
  }

  /** The heartbeat context that confirms all pending reads; empty if there are none. */
  lastPendingContext(): Uint8Array {
    if (this.#pending.size === 0) return NO_BYTES
    const context = new Uint8Array(ROUND_BYTES)
    let rest = this.#lastRound
    for (let at = ROUND_BYTES - 1; at >= 0; at--) {
      context[at] = rest % 256
      rest = Math.floor(rest / 256)
    }
    return context
  }
}

/** The context of a MsgReadIndex. */
export function contextOf(request: RaftMessage): Uint8Array {
  return request.entries[0]?.data ?? NO_BYTES
}

/** The round that the context of a heartbeat names, from 1; 0 = none. */
function roundOf(context: Uint8Array): number {
  if (context.length !== ROUND_BYTES) return 0
  let round = 0
  for (let at = 0; at < ROUND_BYTES; at++) round = round * 256 + (context[at] ?? 0)
  return round
}
