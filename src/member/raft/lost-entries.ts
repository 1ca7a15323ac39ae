import { idToHex, type LogIndex, type MemberId } from '../../base/ids.js'
import { BOOTSTRAP_TERM } from '../../core/raft/empty-member.js'
import type { RawNode } from '../../core/raft/raw-node.js'
import type { AreDifferent, Rollback } from '../../core/raft/rollback.js'
import { tryDecode } from '../../store/wal/wal-records.js'
import { openEntry } from '../../wire/raft-envelope.js'
import type { Entry, Message } from '../../wire/raftpb.js'
import { unwrapV2 } from '../../wire/wrapped-v2.js'

/** The WAL lacks entries that this member has acknowledged. */
export class LostEntries extends Error {
  override readonly name = 'LostEntries'
  readonly summary = 'the WAL has lost entries'
  readonly rollback: Rollback

  constructor(rollback: Rollback, lastIndex: LogIndex) {
    super(
      `tocommit(${rollback.index}) is out of range [lastIndex(${lastIndex})]. ` +
        'Was the raft log corrupted, truncated, or lost?',
    )
    this.rollback = rollback
  }
}

/** The leader has another history than this member. Either may have the newer data. */
export class DivergedLog extends Error {
  override readonly name = 'DivergedLog'
  readonly summary = 'this member and its leader have different data'

  constructor(index: LogIndex, leader: MemberId) {
    super(`entry ${index} differs from the Raft log of the leader ${idToHex(leader)}`)
  }
}

/**
 * Whether two entries hold different requests. Different bytes are no proof, because
 * `etcdutl export` may rewrite a request for an older etcd. It then keeps the request id, or drops
 * it.
 */
export function areDifferent(one: Entry, other: Entry): boolean {
  if (Buffer.compare(one.data, other.data) === 0) return false
  if (one.type !== 'EntryNormal' || other.type !== 'EntryNormal') return true
  const ids = [one, other].map(({ data }) => {
    const request = tryDecode(() => openEntry(data))
    return request === undefined || request.kind === 'noop' ? 0n : request.id
  })
  return ids[0] !== ids[1] && !ids.includes(0n)
}

/**
 * Whether two entries with the same index and term differ. A leader that is restored from a VM
 * snapshot with its memory repeats its request ids, so entries of the leader's current term are
 * compared byte for byte. A WAL that was imported from etcd may have them wrapped.
 */
const contradicts: AreDifferent = (own, sent, { term }) =>
  sent.term === term
    ? Buffer.compare(unwrapV2(own.data), unwrapV2(sent.data)) !== 0
    : sent.term > BOOTSTRAP_TERM && areDifferent(own, sent)

/**
 * Why a member must stop instead of handling a message. A leader's heartbeat commits only entries
 * that the receiver has acknowledged. It is the only sign of a WAL that was truncated or rolled
 * back together with its backend. A member that knows of its loss handles such a heartbeat.
 */
export function lostEntries(
  node: Pick<RawNode, 'findDivergence' | 'hasLostData' | 'lastIndex' | 'term'>,
  message: Message,
): LostEntries | DivergedLog | undefined {
  const { type, term, commit, from: leader } = message
  if (term < node.term) return undefined
  if (type === 'MsgHeartbeat' && commit > node.lastIndex && !node.hasLostData)
    return new LostEntries({ index: commit, term, leader }, node.lastIndex)
  const index = type === 'MsgApp' ? node.findDivergence(message, contradicts) : undefined
  return index === undefined ? undefined : new DivergedLog(index, leader)
}
