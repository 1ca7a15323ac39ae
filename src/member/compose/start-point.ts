import type { ClusterId, LogIndex, MemberId } from '../../base/ids.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { MemoryStorage } from '../../core/raft/memory-storage.js'
import type { Wal } from '../../store/wal/wal.js'
import type { Snapshot } from '../../wire/raftpb.js'

/** Where a member starts from: who it is, its log, and what its state is restored from. */
export interface StartPoint {
  readonly id: MemberId
  readonly clusterId: ClusterId
  readonly wal: Wal
  readonly storage: MemoryStorage
  /**
   * The snapshot that the log goes on from. `composeMember` takes its data away once the state is
   * restored: it may be large, and this object lives as long as the member.
   */
  snapshot: Snapshot | undefined
  /** Whether a program that keeps a store is known to have saved that snapshot. Default false. */
  readonly hadStore?: boolean
  /**
   * Members of a running cluster that we join: they are needed before the log, which names them
   * too, has arrived.
   */
  readonly remotes: readonly ClusterMember[]
  readonly isNew: boolean
  /** Whether this member is the whole cluster, as far as flags or log say. */
  readonly isAlone: boolean
  /**
   * The last entry before those that --force-new-cluster added; absent without it. Those are in
   * `storage` only, until nothing can refuse the start any more.
   */
  readonly forcedAfter?: LogIndex
  /** The name in the certificates of peers found by DNS; undefined = the host that is dialled. */
  readonly peerServerName?: string | undefined
}
