import type { ClusterId, LogIndex, MemberId } from '../base/ids.js'
import type { MemoryBudget } from '../base/scheduling/memory-budget.js'
import type { AuthObserver } from '../core/auth/v3-auth-state.js'
import type { MemoryStorage } from '../core/raft/memory-storage.js'
import type { RawNode } from '../core/raft/raw-node.js'
import type { Clock, Scheduler } from '../ports/clock.js'
import type { Log } from '../ports/log.js'
import type { MemoryMonitor } from '../ports/memory.js'
import type { Passwords } from '../ports/passwords.js'
import type { PeerEvents, PeerNetwork } from '../ports/peer-network.js'
import type { RequestTracer } from '../ports/tracing.js'
import type { LargeSnapshot } from '../store/snapshot/snapshot-file.js'
import type { DiskSpace } from '../store/space/disk-space.js'
import type { WalReader } from '../store/wal/wal-reader.js'
import type { Entry, HardState, Snapshot } from '../wire/raftpb.js'
import type { MemberSettings } from './member-settings.js'
import type { MemberObserver } from './observe/metrics-observer.js'
import type { FindDataLoss, LeaderCalls, MemberWal } from './ports.js'
import type { ReplicatedState } from './replicated-state.js'
import type { RequestIds } from './request-ids.js'
import type { WatchHub } from './watch/watch-hub.js'

/** The ports and observers that `composeMember` passes on to the member unchanged. */
export interface SharedPorts {
  /** Without it, the member does not watch its free space, and a full disk is fatal. */
  readonly space?: DiskSpace | undefined
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** Runs `work` periodically until the process exits. */
  readonly every: (intervalMs: number, work: () => void) => void
  readonly log: Log
  readonly leaderCalls: LeaderCalls
  /** Default: a member that bootstraps has never run before. */
  readonly findDataLoss?: FindDataLoss | undefined
  /** Hashes the plaintext passwords that etcd 3.4 puts into the Raft log. */
  readonly passwords: Passwords
  /** Default: the member is never short of memory. */
  readonly memoryMonitor?: MemoryMonitor | undefined
  /** The memory that the member may hold on behalf of its clients. Default: unlimited. */
  readonly memoryBudget?: MemoryBudget | undefined
  readonly observer?: MemberObserver | undefined
  /** Undefined if tracing is disabled. */
  readonly tracer?: RequestTracer | undefined
  /**
   * Called after each entry, in order; after a restart also for entries that the backend already
   * has.
   */
  readonly onEntryApplied?: ((entry: Entry) => void) | undefined
  /** Notified when tokens are issued or invalidated. */
  readonly authObserver?: AuthObserver | undefined
}

/** Everything a member needs from outside. Each of its parts picks the fields that it uses. */
export interface MemberOptions extends SharedPorts {
  readonly id: MemberId
  readonly clusterId: ClusterId
  readonly settings: MemberSettings
  readonly node: RawNode
  readonly storage: MemoryStorage
  /** The hard state of `storage`, if the WAL still has a lower commit index. */
  readonly unsavedHardState?: HardState | undefined
  /** Members that the entries committed before the start remove. They never become peers. */
  readonly removedAtStart: ReadonlySet<MemberId>
  /** Index of the snapshot that the state was restored from. */
  readonly snapshotIndex: LogIndex
  /** The state at startup; `CurrentState` tracks its replacements. */
  readonly state: ReplicatedState
  readonly hub: WatchHub
  readonly wal: MemberWal
  readonly walReader: WalReader
  readonly network: PeerNetwork
  readonly requestIds: RequestIds
  /** Adds the data that Raft has not seen to a received snapshot. */
  readonly completeSnapshot: (snapshot: Snapshot) => LargeSnapshot
  /** Installs a received snapshot: swaps the backend's content and restores the state from it. */
  readonly installState: (
    snapshot: LargeSnapshot,
    done: (failure: Error | undefined, state: ReplicatedState | undefined) => void,
  ) => void
  /** Stores the body of an incoming snapshot until it is installed. */
  readonly stageSnapshot: PeerEvents['receiveSnapshot']
  readonly spoolSnapshotData: PeerEvents['spoolSnapshotData']
  /**
   * The disk failed or the state is inconsistent: the process must exit without acknowledging
   * anything more.
   */
  readonly endProcess: (message: string, cause: unknown) => void
  /** This member was removed from the cluster. */
  readonly onRemoved: () => void
}
