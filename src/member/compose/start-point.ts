import type { ClusterId, LogIndex, MemberId } from '../../base/ids.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { MemoryStorage } from '../../core/raft/memory-storage.js'
import type { DataLoss, Rollback } from '../../core/raft/rollback.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { Wal } from '../../store/wal/wal.js'

/** What a member starts from: its identity, its WAL and Raft log, and its last snapshot. */
export interface StartPoint {
  readonly id: MemberId
  readonly clusterId: ClusterId
  readonly wal: Wal
  readonly storage: MemoryStorage
  /**
   * The snapshot that the WAL continues from. `composeMember` drops its data once the state is
   * restored, because the data can be large and this object lives as long as the member.
   */
  snapshot: LargeSnapshot | undefined
  /**
   * The other members of the cluster that this member bootstraps or joins. They are needed as peers
   * before the Raft entries that add them have been applied.
   */
  readonly remotes: readonly ClusterMember[]
  readonly isNew: boolean
  /** Whether this member is the whole cluster, according to the flags or the Raft log. */
  readonly isAlone: boolean
  /**
   * With `--force-new-cluster`, the last entry before those that it added. The added entries exist
   * only in `storage` until all startup checks have passed.
   */
  readonly forcedAfter?: LogIndex
  /** The acknowledged entry that a leader has found missing from this member's WAL, if any. */
  readonly rollback?: Rollback | undefined
  /** Set if this member ran before, and has not caught up since it lost its data. */
  readonly dataLoss?: DataLoss | undefined
  /**
   * The name expected in the certificates of peers discovered by DNS; by default, the dialled host.
   */
  readonly peerServerName?: string | undefined
}
