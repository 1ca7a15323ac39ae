import type { Metrics } from '../api/ops/metrics.js'
import type { LogIndex, Revision } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { BackupConfig } from '../config/server-config.js'
import { failureWithOwner } from '../platform/fs/owner-hint.js'
import type { Log } from '../ports/log.js'
import type { Backend } from '../store/backend/backend.js'
import type { BackendSnapshots } from '../store/backend/backend-snapshots.js'
import { promised } from '../store/backend/promised.js'
import type { StoreSnapshot } from '../store/backend/snapshot-stream.js'
import { snapshotFileParts } from '../store/snapshot/snapshot-file.js'
import type { Snapshot } from '../wire/raftpb.js'
import type { BackupTarget } from './backup-target.js'
import { isSameMember } from './chains.js'
import {
  type BackupFiles,
  groupBackupFiles,
  parseBackupName,
  positionName,
  storeName,
} from './file-names.js'
import { lastRestoreMs } from './restore-marker.js'
import { expiredFiles, firstNeeded } from './retention.js'
import type { WalArchive } from './wal-archive.js'

/** Interval of the check whether a backup is due, ms. */
const POLL_INTERVAL_MS = 60_000
/**
 * Delay before a failed backup is retried, ms. Writing a large backend to a full disk is costly.
 */
const RETRY_DELAY_MS = 300_000

/** What the scheduler needs from a member. */
export interface SavedMember {
  readonly appliedIndex: LogIndex
  readonly currentRevision: Revision
  readonly backend: Pick<Backend, 'consistentIndex'> & {
    readonly whole: Pick<BackendSnapshots, 'openSnapshot'>
  }
  /** Membership and v2 keys as of the last applied entry. */
  snapshot(): Snapshot
}

interface Dependencies {
  readonly member: SavedMember
  /** The owner of the files (`StoreName.member`). Several members may share a directory. */
  readonly memberId: string
  readonly target: BackupTarget
  /** Undefined if the WAL archive is disabled. */
  readonly archive: WalArchive | undefined
  readonly log: Log
  readonly metrics: Metrics
  readonly wallMs: () => number
}

/** The Raft log position of a backend snapshot that is being saved. */
interface LogPosition {
  readonly chain: string
  readonly revision: number
  readonly setMs: number
  readonly snapshot: Snapshot
}

/**
 * Saves a backend snapshot periodically and deletes old backups. The time of the last backup comes
 * from the file names, so a restart neither skips nor repeats a backup.
 */
export class BackupScheduler {
  readonly #config: BackupConfig
  readonly #dependencies: Dependencies
  readonly #shutdown = new AbortController()
  #running: Promise<void> | undefined
  #newestMs = 0
  #restoredMs = 0
  #failedMs = Number.NEGATIVE_INFINITY

  constructor(config: BackupConfig, dependencies: Dependencies) {
    this.#config = config
    this.#dependencies = dependencies
    const { metrics } = dependencies
    // Prometheus does not count the first event of a series that did not exist before.
    for (const outcome of ['success', 'failure'])
      metrics.add('etcd_server_backups_total', 0, { outcome })
    metrics.onScrape(() => {
      metrics.set('etcd_server_backup_last_success_timestamp_seconds', this.#newestMs / 1000)
      metrics.set('etcd_server_backup_last_restore_timestamp_seconds', this.#restoredMs / 1000)
    })
  }

  /** How often to call `poll`. */
  get pollIntervalMs(): number {
    return Math.min(this.#config.intervalMs, POLL_INTERVAL_MS)
  }

  /** Makes a backup if one is due and none is in progress. */
  poll(): Promise<void> {
    this.#running ??= this.#maybeSave().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  /** Aborts a backup in progress and removes its file. */
  async stop(): Promise<void> {
    this.#shutdown.abort()
    await this.#running
  }

  async #maybeSave(): Promise<void> {
    const { archive, log, metrics, member, target, wallMs } = this.#dependencies
    const nowMs = wallMs()
    if (Math.abs(nowMs - this.#failedMs) < this.#retryDelayMs) return
    // A restart replays entries that the backend already has. Until the replay ends, the log
    // position of the backend is unknown.
    const known = Math.max(member.backend.consistentIndex, archive?.last ?? 0)
    if (known > member.appliedIndex) return
    try {
      await archive?.begin()
      if (!(await this.#isDue(nowMs))) return
      this.#shutdown.signal.throwIfAborted()
      const { timeMs, ...saved } = await this.#save()
      this.#newestMs = timeMs
      metrics.add('etcd_server_backups_total', 1, { outcome: 'success' })
      log.info('saved a backup', saved)
      await this.#removeOld(timeMs)
    } catch (error) {
      if (this.#shutdown.signal.aborted) return
      this.#failedMs = nowMs
      metrics.add('etcd_server_backups_total', 1, { outcome: 'failure' })
      const fields = { directory: target.displayName, error: failureWithOwner(error) }
      log.error('failed to save a backup', fields)
    }
  }

  get #retryDelayMs(): number {
    return Math.min(this.#config.intervalMs, RETRY_DELAY_MS)
  }

  async #isDue(nowMs: number): Promise<boolean> {
    const { memberId } = this.#dependencies
    const files = await this.#files()
    const stores = files.stores.filter(({ member }) => member === memberId)
    // A clock that was set back must neither stop backups nor trigger one at every poll.
    this.#newestMs = stores.findLast(({ timeMs }) => timeMs <= nowMs)?.timeMs ?? 0
    const ageMs = nowMs - this.#newestMs
    if (ageMs >= this.#config.intervalMs) return true
    const { archive } = this.#dependencies
    if (archive === undefined || ageMs < this.#retryDelayMs) return false
    // Archived entries are useless without a snapshot to replay them onto.
    const isSaved = new Set(stores.map(({ timeMs }) => timeMs))
    const saved = files.positions.filter(
      ({ member, timeMs }) => member === memberId && isSaved.has(timeMs),
    )
    return firstNeeded(archive.chain, saved, files.starts) === undefined
  }

  async #save(): Promise<{ readonly timeMs: number; readonly [field: string]: unknown }> {
    const { target, memberId, member, wallMs } = this.#dependencies
    const { signal } = this.#shutdown
    let position: LogPosition | undefined
    let revision = 0
    let timeMs = 0
    const onCut = (): void => {
      // Read at the cut, not earlier: a point-in-time restore must not start from a snapshot that
      // contains later writes.
      timeMs = wallMs()
      revision = member.currentRevision
      position = this.#currentPosition()
    }
    const store = await promised<StoreSnapshot>((done) =>
      member.backend.whole.openSnapshot(done, onCut, 'etcd'),
    )
    const name = storeName(memberId, timeMs)
    try {
      if (position !== undefined) await this.#savePosition(timeMs, store.index, position)
      const bytes = await target.write(name, () => store.body.next(), signal)
      const path = `${target.displayName.replace(/\/$/, '')}/${name}`
      return { timeMs, path, revision, 'size-bytes': bytes }
    } finally {
      store.body.close()
    }
  }

  #currentPosition(): LogPosition | undefined {
    const { archive, member } = this.#dependencies
    if (archive === undefined) return undefined
    const { appliedIndex, currentRevision: revision } = member
    const chain = archive.chainAfter(appliedIndex)
    return { chain, revision, setMs: archive.setMs, snapshot: member.snapshot() }
  }

  /** Written before the backend snapshot, so that a snapshot file implies a complete backup. */
  async #savePosition(timeMs: number, index: LogIndex, position: LogPosition): Promise<void> {
    const { chain, revision, setMs, snapshot } = position
    invariant(
      snapshot.metadata.index === index,
      'a backend snapshot and its log position have the same index',
    )
    const { archive, memberId: member, target } = this.#dependencies
    await archive?.begin()
    const name = positionName({ member, timeMs, chain, index, revision, setMs })
    const parts = [...snapshotFileParts(snapshot)]
    await target.write(name, async () => parts.shift(), this.#shutdown.signal)
    await archive?.recordSnapshot({ chain, index })
  }

  /** The files of this member, including those from other copies of its data directory. */
  async #files(): Promise<BackupFiles> {
    const { target, memberId } = this.#dependencies
    const names = await target.list(this.#shutdown.signal)
    this.#restoredMs = lastRestoreMs(names)
    const isOfMember = (name: string): boolean => {
      const member = parseBackupName(name)?.member
      return member !== undefined && isSameMember(member, memberId)
    }
    return groupBackupFiles(names.filter(isOfMember))
  }

  async #removeOld(nowMs: number): Promise<void> {
    const { archive, memberId: member, target } = this.#dependencies
    const names = expiredFiles(await this.#files(), {
      member,
      retention: this.#config.retention,
      chain: archive?.chain,
      nowMs,
    })
    for (const name of names) await target.remove(name)
  }
}
