/** The messages with which a leader replicates its log. */
import type { LogIndex, Term } from '../../base/ids.js'
import { idToHex, type MemberId, previousIndex } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import type { Entry } from '../../wire/raftpb.js'
import { describeProgress } from './describe.js'
import { payloadsSize } from './entry-size.js'
import { minIndex } from './log-position.js'
import { NO_BYTES, NO_ENTRIES } from './message.js'
import type { Raft } from './raft.js'
import type { Progress } from './tracker/progress.js'

/** Sends entries and the commit index, even if there are no entries to send. */
export function sendAppend(raft: Raft, to: Progress): void {
  maybeSendAppend(raft, to, true)
}

/**
 * Sends the next entries that `to` lacks, or a snapshot if they are gone. Returns whether a message
 * was sent. Nothing is sent to a paused follower, and an empty append only if `evenIfEmpty`.
 */
export function maybeSendAppend(raft: Raft, to: Progress, evenIfEmpty: boolean): boolean {
  if (to.isPaused()) return false
  const { log } = raft
  if (!evenIfEmpty && to.next > log.lastIndex()) return false
  invariant(to.match < to.next, 'a follower is not sent entries that it has acknowledged')
  const previous = previousIndex(to.next)
  const logTerm = log.term(previous)
  if (typeof logTerm !== 'number') return maybeSendCompacted(raft, to, evenIfEmpty)
  // With a full window, send only an empty append. Its response shows which others arrived.
  const isThrottled = to.state === 'replicate' && to.inflights.isFull()
  const entries = isThrottled
    ? NO_ENTRIES
    : log.entriesFrom(to.next, raft.config.maxSizePerMessageBytes)
  if (entries === 'compacted') return maybeSendCompacted(raft, to, evenIfEmpty)
  if (entries.length === 0 && !evenIfEmpty) return false
  sendEntries(raft, to, logTerm, entries)
  return true
}

/** `logTerm` is the term of the entry before `to.next`. */
function sendEntries(raft: Raft, to: Progress, logTerm: Term, entries: readonly Entry[]): void {
  const commit = raft.log.committed
  raft.send({ type: 'MsgApp', to: to.id, index: previousIndex(to.next), logTerm, entries, commit })
  const bytes = entries.length === 0 ? 0 : payloadsSize(entries)
  to.onEntriesSent({ count: entries.length, bytes })
  to.sentCommit = commit
}

/** Sends entries that the storage has compacted, once they are fetched, or else a snapshot. */
function maybeSendCompacted(raft: Raft, to: Progress, evenIfEmpty: boolean): boolean {
  const { compactedLog, config } = raft
  if (compactedLog === undefined || !to.recentActive) return maybeSendSnapshot(raft, to)
  const previous = previousIndex(to.next)
  const logTerm = compactedLog.term(to.id, previous)
  if (logTerm === 'pending') return false
  if (logTerm === 'unavailable') return maybeSendSnapshot(raft, to)
  if (to.inflights.isFull() || to.inflights.bytes >= compactedLog.inflightBytesMax) {
    if (!evenIfEmpty) return false
    sendEntries(raft, to, logTerm, NO_ENTRIES)
    to.isAppendPaused = true
    return true
  }
  const entries = compactedLog.entriesAfter(to.id, previous, config.maxSizePerMessageBytes)
  if (entries.length === 0) return false
  invariant(entries[0]?.index === to.next, 'fetched entries continue the log of the follower')
  sendEntries(raft, to, logTerm, entries)
  return true
}

function maybeSendSnapshot(raft: Raft, to: Progress): boolean {
  const { log, logger, name } = raft
  const toName = idToHex(to.id)
  if (!to.recentActive) {
    logger.debug(() => `${name} sends no snapshot to ${toName} until it responds again`)
    return false
  }
  const snapshot = log.snapshot()
  if (snapshot === 'snapshot-temporarily-unavailable') {
    logger.debug(() => `${name} has no snapshot ready for ${toName} yet`)
    return false
  }
  const { index, term } = snapshot.metadata
  invariant(index !== 0, 'a snapshot that is sent has an index')
  logger.debug(
    () =>
      `${name} [firstindex: ${log.firstIndex()}, commit: ${log.committed}] sent snapshot` +
      `[index: ${index}, term: ${term}] to ${toName} [${describeProgress(to)}]`,
  )
  to.becomeSnapshot(index)
  logger.debug(
    () => `${name} paused sending replication messages to ${toName} [${describeProgress(to)}]`,
  )
  raft.send({ type: 'MsgSnap', to: to.id, snapshot })
  return true
}

/** Sends entries and commit index to all other members. */
export function broadcastAppend(raft: Raft): void {
  const { members } = raft.tracker
  for (let i = 0; i < members.length; i++) {
    const member = members[i] as Progress
    if (member.id !== raft.id) sendAppend(raft, member)
  }
}

/** Sends a heartbeat to all other members. `context` identifies the reads to confirm. */
export function broadcastHeartbeat(raft: Raft, context: Uint8Array = NO_BYTES): void {
  for (const to of raft.tracker.members) {
    if (to.id === raft.id) continue
    // Cap it at `match`: beyond that, the follower may lack entries or have conflicting ones.
    const commit = minIndex(to.match, raft.log.committed)
    raft.send({ type: 'MsgHeartbeat', to: to.id, commit, context })
    to.sentCommit = commit
  }
}

/** Commits what a quorum has, if that includes an entry of this term (Raft §5.4.2, figure 8). */
export function maybeCommit(raft: Raft): boolean {
  const index: LogIndex = raft.tracker.committedIndex()
  return raft.log.maybeCommit({ term: raft.term, index })
}

/** Tells `to`, whose log is up to date, to campaign immediately. */
export function sendTimeoutNow(raft: Raft, to: MemberId): void {
  raft.send({ type: 'MsgTimeoutNow', to })
}
