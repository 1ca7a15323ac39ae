import type { LogIndex } from '../../base/ids.js'
import type { RawNode } from '../../core/raft/raw-node.js'
import type { Message } from '../../wire/raftpb.js'

/** The WAL lacks entries that this member has acknowledged. */
export class LostEntries extends Error {
  override readonly name = 'LostEntries'
  /** The last entry that the member is known to have acknowledged. */
  readonly index: LogIndex

  constructor(index: LogIndex, lastIndex: LogIndex) {
    super(
      `tocommit(${index}) is out of range [lastIndex(${lastIndex})]. ` +
        'Was the raft log corrupted, truncated, or lost?',
    )
    this.index = index
  }
}

/**
 * A leader's heartbeat commits only entries that the receiver has acknowledged. It is the only sign
 * of a WAL that was truncated or rolled back together with its backend.
 */
export function lostEntries(
  node: Pick<RawNode, 'lastIndex' | 'term'>,
  { type, term, commit }: Message,
): LostEntries | undefined {
  if (type !== 'MsgHeartbeat' || commit <= node.lastIndex || term < node.term) return undefined
  return new LostEntries(commit, node.lastIndex)
}
