import type { ClusterId, LogIndex, MemberId } from '../base/ids.js'
import type { AuthObserver } from '../core/auth/v3-auth-state.js'
import type { MemoryStorage } from '../core/raft/memory-storage.js'
import type { RawNode } from '../core/raft/raw-node.js'
import type { Clock, Scheduler } from '../ports/clock.js'
import type { Log } from '../ports/log.js'
import type { Passwords } from '../ports/passwords.js'
import type { PeerEvents, PeerNetwork } from '../ports/peer-network.js'
import type { RequestTracer } from '../ports/tracing.js'
import type { Entry, HardState, Snapshot } from '../wire/raftpb.js'
import type { MemberObserver } from './member-observer.js'
import type { LeaderCalls, MemberLog } from './member-parts.js'
import type { MemberSettings } from './member-settings.js'
import type { ReplicatedState } from './replicated-state.js'
import type { RequestIds } from './request-ids.js'
import type { WatchHub } from './watch/watch-hub.js'

/** The parts that a member is put together from. */
export interface MemberOptions {
  readonly id: MemberId
  readonly clusterId: ClusterId
  readonly settings: MemberSettings
  readonly node: RawNode
  readonly storage: MemoryStorage
  /** The hard state of `storage`, where the log on disk has an earlier commit index. */
  readonly unsavedHardState?: HardState | undefined
  /** Index of the snapshot that the state was restored from. */
  readonly snapshotIndex: LogIndex
  /** The state at startup; `CurrentState` tracks its replacements. */
  readonly state: ReplicatedState
  readonly hub: WatchHub
  readonly log: Log
  readonly wal: MemberLog
  readonly network: PeerNetwork
  readonly leaderCalls: LeaderCalls
  readonly requestIds: RequestIds
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** Runs `work` again and again until the process ends. */
  readonly every: (intervalMs: number, work: () => void) => void
  /** Takes over a received snapshot: swaps the backend's content and restores the state from it. */
  readonly installState: (
    snapshot: Snapshot,
    done: (failure: Error | undefined, state: ReplicatedState | undefined) => void,
  ) => void
  /** Keeps the body of a snapshot that is being received. */
  readonly stageSnapshot: PeerEvents['receiveSnapshot']
  /**
   * The disk failed or the state cannot be right: the process must end without acknowledging
   * anything more.
   */
  readonly endProcess: (message: string, cause: unknown) => void
  /** This member was removed from the cluster. */
  readonly onRemoved: () => void
  readonly observer?: MemberObserver | undefined
  /** Follows requests; undefined = there are no traces. */
  readonly tracer?: RequestTracer | undefined
  /** Called behind each entry, in order; after a restart also for those that the store has. */
  readonly onEntryApplied?: ((entry: Entry) => void) | undefined
  /** Whether memory is so short that what adds data has to be refused. */
  readonly isShortOfMemory?: ((bytes: number) => boolean) | undefined
  /** Called before so many bytes are taken for a snapshot, and with 0 once it is saved. */
  readonly makeRoom?: ((bytes: number) => void) | undefined
  /** Hashes what members of etcd 3.4 leave to each member. */
  readonly passwords: Passwords
  readonly authObserver?: AuthObserver | undefined
}
