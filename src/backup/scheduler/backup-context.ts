import type { Metrics } from '../../api/ops/metrics.js'
import type { LogIndex, Revision } from '../../base/ids.js'
import type { Membership } from '../../core/membership/membership.js'
import type { V2Store } from '../../core/v2store/store.js'
import type { CapturedSnapshot } from '../../member/snapshot/snapshotter.js'
import type { Log } from '../../ports/log.js'
import type { Backend } from '../../store/backend/backend.js'
import type { BackendSnapshots } from '../../store/backend/backend-snapshots.js'
import type { SnapshotOrigin } from '../../store/backend/snapshot-origin.js'
import type { BackupEncoder } from '../backup-encoder.js'
import type { BackupTarget } from '../backup-target.js'
import type { LastSnapshot } from '../last-snapshot.js'
import type { WalArchive } from '../wal-archive.js'

/** What the scheduler needs from a member. */
export interface SavedMember {
  readonly appliedIndex: LogIndex
  readonly currentRevision: Revision
  readonly membership: Pick<Membership, 'removedIds'>
  readonly backend: Pick<Backend, 'consistentIndex'> & {
    readonly whole: Pick<BackendSnapshots, 'openDatabaseFile'>
  }
  readonly state: { readonly v2: Pick<V2Store, 'freeze' | 'holdsOnlyClusterData'> }
  /** Membership and v2 keys as of the last applied entry. */
  snapshot(): CapturedSnapshot
}

/** What the scheduler and its parts share. */
export interface BackupContext {
  readonly member: SavedMember
  /** The owner of the files (`StoreName.member`). Several members may share a directory. */
  readonly memberId: string
  /** The record in each snapshot. Default: none. */
  readonly origin?: () => SnapshotOrigin
  readonly target: BackupTarget
  readonly encoder: BackupEncoder
  readonly lastSnapshot: LastSnapshot
  /** Undefined if the WAL archive is disabled. */
  readonly archive: WalArchive | undefined
  readonly log: Log
  readonly metrics: Metrics
  readonly wallMs: () => number
  /** Aborted at shutdown. */
  readonly signal: AbortSignal
}
