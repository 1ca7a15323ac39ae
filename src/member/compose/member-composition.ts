import type { AuthObserver } from '../../core/auth/v3-auth-state.js'
import type { HashSeed } from '../../core/mvcc/slot-table.js'
import type { RawNode } from '../../core/raft/raw-node.js'
import type { Clock, Entropy, Scheduler } from '../../ports/clock.js'
import type { KeyValueEngines } from '../../ports/key-value-engine.js'
import type { Log } from '../../ports/log.js'
import type { Passwords } from '../../ports/passwords.js'
import type { PeerEvents, PeerNetwork } from '../../ports/peer-network.js'
import type { RequestTracer } from '../../ports/tracing.js'
import type { BackendOptions } from '../../store/backend/backend.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { Entry } from '../../wire/raftpb.js'
import type { MemberObserver } from '../member-observer.js'
import type { LeaderCalls, MemberLog } from '../member-parts.js'
import type { MemberSettings } from '../member-settings.js'
import type { StageDatabase } from './engine-life.js'
import type { StartPoint } from './start-point.js'

/** What a member is made of. */
export interface MemberComposition<Network extends PeerNetwork> {
  /** Where it goes on from. */
  readonly start: StartPoint
  readonly settings: CompositionSettings
  readonly ports: MemberPorts<Network>
}

/** The member's own settings, and those of its parts. */
export interface CompositionSettings extends MemberSettings {
  readonly learnersMax: number
  readonly preVote: boolean
  /** Changes after which the backend is flushed without waiting for its interval. */
  readonly backendBatchChangesMax: number
  /** What the rows may take in memory; default: as the backend has it. */
  readonly backendMemory?:
    | Pick<BackendOptions, 'batchBytesMax' | 'pendingBytesMax' | 'recentBytesMax' | 'cacheBytesMax'>
    | undefined
  /** Log and snapshot files that are kept; 0 = all. */
  readonly walFilesMax: number
  readonly snapshotFilesMax: number
  /** Between two progress notifications of a watcher, ms. */
  readonly progressIntervalMs: number
  /** Watch responses from this size on are cut for those who asked for it. */
  readonly fragmentBytes: number
}

/** How a member meets the world, and who gets its reports. */
export interface MemberPorts<Network extends PeerNetwork> {
  readonly engines: KeyValueEngines
  readonly snapshotFiles: SnapshotFiles
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** Runs `work` again and again until the process ends. */
  readonly every: (intervalMs: number, work: () => void) => void
  readonly entropy: Entropy
  /** Of the key index; drawn anew at each start, and without effect on any answer. */
  readonly hashSeed: HashSeed
  readonly log: Log
  readonly leaderCalls: LeaderCalls
  /** The network is made around what it reports to the member. */
  readonly createNetwork: (events: PeerEvents) => Network
  /** Takes the snapshots of etcd's members; without it they are refused. */
  readonly stageDatabase?: StageDatabase
  /** Hashes passwords that others logged as they are. */
  readonly passwords: Passwords
  /** Whether memory is so short that what adds data has to be refused. */
  readonly isShortOfMemory?: ((bytes: number) => boolean) | undefined
  /** Called before so many bytes are taken for a snapshot, and with 0 once it is saved. */
  readonly makeRoom?: ((bytes: number) => void) | undefined
  /** The member cannot go on, or was removed from its cluster. */
  readonly onEnd: (reason: 'failed' | 'removed', message: string, cause: unknown) => void
  readonly observer?: MemberObserver
  /** Follows requests; undefined = there are no traces. */
  readonly tracer?: RequestTracer | undefined
  /** As the member's own option. */
  readonly onEntryApplied?: ((entry: Entry) => void) | undefined
  /** Gets the users whose tokens begin and end. */
  readonly authObserver?: AuthObserver
  /** Lets the caller stand between the member and two of its parts. */
  readonly adapt?: {
    readonly node?: (node: RawNode) => RawNode
    readonly log?: (log: MemberLog) => MemberLog
  }
}
