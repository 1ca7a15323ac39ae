import type { HashSeed } from '../../core/mvcc/key-index/slot-table.js'
import type { RawNode } from '../../core/raft/raw-node.js'
import type { Entropy } from '../../ports/clock.js'
import type { KeyValueEngines } from '../../ports/key-value-engine.js'
import type { PeerEvents, PeerNetwork } from '../../ports/peer-network.js'
import type { BackendOptions } from '../../store/backend/backend.js'
import type { SnapshotFiles } from '../../store/snapshot/snapshot-files.js'
import type { SharedPorts } from '../member-options.js'
import type { MemberSettings } from '../member-settings.js'
import type { MemberWal } from '../ports.js'
import type { StageDatabase } from './engine-lifecycle.js'
import type { StartPoint } from './start-point.js'

/** The input of `composeMember`. */
export interface MemberComposition<Network extends PeerNetwork> {
  /** The persisted state that the member resumes from. */
  readonly start: StartPoint
  readonly settings: CompositionSettings
  readonly ports: MemberPorts<Network>
}

/** The member's own settings, and those of its parts. */
export interface CompositionSettings extends MemberSettings {
  readonly learnersMax: number
  readonly preVote: boolean
  /** Replaces the default limits of the leader's appends to one follower. For the simulator. */
  readonly appends?: {
    readonly messageBytesMax: number
    readonly inflightMessagesMax: number
    readonly inflightBytesMax: number
  }
  /** Changes after which the backend is flushed without waiting for its interval. */
  readonly backendBatchChangesMax: number
  /** Memory limits of the backend; by default, the backend's own. */
  readonly backendMemory?:
    | Pick<BackendOptions, 'batchBytesMax' | 'pendingBytesMax' | 'cacheBytesMax'>
    | undefined
  /** Number of WAL segments and of snapshot files to keep; 0 keeps all. */
  readonly walFilesMax: number
  readonly snapshotFilesMax: number
  /** Interval between a watcher's progress notifications, ms. */
  readonly progressIntervalMs: number
  /** Watch responses of at least this size are fragmented for watchers that requested it. */
  readonly fragmentBytes: number
}

/** A member's I/O ports and observers. */
export interface MemberPorts<Network extends PeerNetwork> extends SharedPorts {
  readonly engines: KeyValueEngines
  readonly snapshotFiles: SnapshotFiles
  readonly entropy: Entropy
  /** Seed of the key index. It is random for each start and affects no response. */
  readonly hashSeed: HashSeed
  /** Creates the peer network, which reports to `events`. */
  readonly createNetwork: (events: PeerEvents) => Network
  /** Stages snapshots from members that run etcd; without it they are rejected. */
  readonly stageDatabase?: StageDatabase
  /** The member failed, or was removed from its cluster. */
  readonly onEnd: (reason: 'failed' | 'removed', message: string, cause: unknown) => void
  /** Lets the caller wrap the Raft node and the WAL, as the simulator does. */
  readonly adapt?: {
    readonly node?: (node: RawNode) => RawNode
    readonly log?: (log: MemberWal) => MemberWal
  }
}
