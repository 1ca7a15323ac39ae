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
import { BackupDecoder, IdentityError } from './backup-decoder.js'
import type { BackupEncoder } from './backup-encoder.js'
import type { BackupTarget, NextChunk } from './backup-target.js'
import { isSameMember } from './chains.js'
import { CorruptBackupError } from './checksum.js'
import { isOutOfSpace } from './disk-reserve.js'
import {
  type BackupFiles,
  groupBackupFiles,
  parseBackupName,
  positionName,
  storeName,
} from './file-names.js'
import { locationProblem } from './location-check.js'
import { lastRestoreMs } from './restore-marker.js'
import { byAge, expiredFiles, firstNeeded } from './retention.js'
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

type Schedule = Pick<BackupConfig, 'intervalMs' | 'retention'>

interface Dependencies {
  readonly member: SavedMember
  /** The owner of the files (`StoreName.member`). Several members may share a directory. */
  readonly memberId: string
  readonly target: BackupTarget
  readonly encoder: BackupEncoder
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

/** The time of a new backup, and the fields of its log line. */
interface SavedBackup {
  readonly timeMs: number
  readonly path: string
  readonly revision: number
  readonly 'size-bytes': number
}

/**
 * Saves a backend snapshot periodically and deletes old backups. The time of the last backup comes
 * from the file names, so a restart neither skips nor repeats a backup.
 */
export class BackupScheduler {
  readonly #config: Schedule
  readonly #dependencies: Dependencies
  readonly #shutdown = new AbortController()
  #running: Promise<void> | undefined
  #newestMs = 0
  #restoredMs = 0
  /** The chain of the WAL archive that was last seen to have a snapshot to be replayed onto. */
  #restorableChain: string | undefined
  /** The revision of the last snapshot that this process saved. */
  #savedRevision: number | undefined
  /** A restore has all writes before this time. */
  #recoveryPointMs = 0
  #failedMs = Number.NEGATIVE_INFINITY

  constructor(config: Schedule, dependencies: Dependencies) {
    this.#config = config
    this.#dependencies = dependencies
    const { metrics } = dependencies
    // Prometheus does not count the first event of a series that did not exist before.
    for (const outcome of ['success', 'failure'])
      metrics.add('etcd_server_backups_total', 0, { outcome })
    metrics.onScrape(() => {
      metrics.set('etcd_server_backup_last_success_timestamp_seconds', this.#newestMs / 1000)
      metrics.set('etcd_server_backup_last_restore_timestamp_seconds', this.#restoredMs / 1000)
      metrics.set('etcd_server_backup_loss_window_seconds', this.#lossWindowMs() / 1000)
    })
  }

  /** How often to call `poll`. */
  get pollIntervalMs(): number {
    return Math.min(this.#config.intervalMs, POLL_INTERVAL_MS)
  }

  /**
   * Reports a location that cannot work, and reads the state of the backups. The member keeps
   * running: the location may be repaired, and its outage must not cost the cluster a member.
   */
  checkLocation(): Promise<void> {
    return this.#exclusively(async () => {
      const { log, memberId, metrics, target, wallMs } = this.#dependencies
      const { signal } = this.#shutdown
      const error =
        (await locationProblem(target, memberId, signal)) ??
        (await this.#survey(wallMs()).catch(failureWithOwner))
      if (typeof error !== 'string' || signal.aborted) return
      metrics.add('etcd_server_backups_total', 1, { outcome: 'failure' })
      log.error('the backup location does not work', {
        directory: target.displayName,
        error,
        advice: 'correct --backup-dir, its permissions or credentials; until then backups fail',
      })
    })
  }

  /** Makes a backup if one is due and none is in progress. */
  poll(): Promise<void> {
    return this.#exclusively(() => this.#maybeSave())
  }

  #exclusively(work: () => Promise<void>): Promise<void> {
    this.#running ??= work().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  /** The period up to now whose writes a restore would lose, ms. */
  #lossWindowMs(): number {
    const { archive, member, wallMs } = this.#dependencies
    const nowMs = wallMs()
    if (this.#newestMs === 0) return nowMs
    let pointMs = Math.max(this.#recoveryPointMs, this.#newestMs)
    if (archive !== undefined && archive.chain === this.#restorableChain)
      pointMs = Math.max(pointMs, nowMs - archive.lagMs)
    else if (member.currentRevision === this.#savedRevision) pointMs = nowMs
    this.#recoveryPointMs = Math.min(pointMs, nowMs)
    return nowMs - this.#recoveryPointMs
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
      while (archive?.isOutOfSpace === true && (await this.#freeSpace())) await archive.flush()
      const saved = await this.#saveIfDue(nowMs)
      if (saved === undefined) return
      const { timeMs, ...fields } = saved
      this.#newestMs = timeMs
      this.#savedRevision = fields.revision
      metrics.add('etcd_server_backups_total', 1, { outcome: 'success' })
      log.info('saved a backup', fields)
      await this.#removeExpired(this.#config.retention, timeMs)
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

  /** Each retry follows the removal of a snapshot, which bounds the loop. */
  async #saveIfDue(nowMs: number): Promise<SavedBackup | undefined> {
    for (;;) {
      try {
        await this.#dependencies.archive?.begin()
        if (!(await this.#isDue(nowMs))) return undefined
        // The retention may have been lowered to make space.
        await this.#prune(() => this.#config.retention)
        this.#shutdown.signal.throwIfAborted()
        return await this.#save()
      } catch (error) {
        if (!isOutOfSpace(error) || !(await this.#freeSpace())) throw error
      }
    }
  }

  async #isDue(nowMs: number): Promise<boolean> {
    await this.#survey(nowMs)
    const ageMs = nowMs - this.#newestMs
    if (ageMs >= this.#config.intervalMs) return true
    const { archive } = this.#dependencies
    if (archive === undefined || ageMs < this.#retryDelayMs) return false
    // Archived entries are useless without a snapshot to replay them onto.
    return archive.chain !== this.#restorableChain
  }

  /** Reads from the file names what this member has saved. */
  async #survey(nowMs: number): Promise<void> {
    const { archive, memberId } = this.#dependencies
    const chain = archive?.chain
    const files = await this.#files()
    const stores = files.stores.filter(({ member }) => member === memberId)
    // A clock that was set back must neither stop backups nor trigger one at every poll.
    this.#newestMs = stores.findLast(({ timeMs }) => timeMs <= nowMs)?.timeMs ?? 0
    const isSaved = new Set(stores.map(({ timeMs }) => timeMs))
    const saved = files.positions.filter(
      ({ member, timeMs }) => member === memberId && isSaved.has(timeMs),
    )
    const hasBase = chain !== undefined && firstNeeded(chain, saved, files.starts) !== undefined
    this.#restorableChain = hasBase ? chain : undefined
    // Advances the recovery point also if nobody reads the metrics.
    this.#lossWindowMs()
  }

  async #save(): Promise<SavedBackup> {
    const { target, encoder, memberId, member, wallMs } = this.#dependencies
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
    let positionFile: string | undefined
    try {
      if (position !== undefined)
        positionFile = await this.#savePosition(timeMs, store.index, position)
      const next: NextChunk = () => store.body.next()
      const { name, bytes } = await encoder.write(target, storeName(memberId, timeMs), next, signal)
      this.#restorableChain = position?.chain
      const path = `${target.displayName.replace(/\/$/, '')}/${name}`
      return { timeMs, path, revision, 'size-bytes': bytes }
    } catch (error) {
      if (positionFile !== undefined && isOutOfSpace(error)) await target.remove(positionFile)
      throw error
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
  async #savePosition(timeMs: number, index: LogIndex, position: LogPosition): Promise<string> {
    const { chain, revision, setMs, snapshot } = position
    invariant(
      snapshot.metadata.index === index,
      'a backend snapshot and its log position have the same index',
    )
    const { archive, encoder, memberId: member, target } = this.#dependencies
    await archive?.begin()
    const name = positionName({ member, timeMs, chain, index, revision, setMs })
    const parts = [...snapshotFileParts(snapshot)]
    const written = await encoder.write(
      target,
      name,
      async () => parts.shift(),
      this.#shutdown.signal,
    )
    await archive?.recordSnapshot({ chain, index })
    return written.name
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

  /** Removes the oldest backup of a full location. Returns false if none can be spared. */
  async #freeSpace(): Promise<boolean> {
    const { log, target } = this.#dependencies
    const { retention } = this.#config
    const kept = await this.#prune((count) => Math.min(retention, count - 1))
    if (kept === undefined) return false
    log.warn('the backup location is full; removed the oldest backup', {
      directory: target.displayName,
      'backups-left': kept,
      advice: 'add space, lower --backup-retention, or set --backup-compression=gzip',
    })
    return true
  }

  /**
   * Removes old backups before a new one exists. Keeps `wanted(count)` snapshots, or as many as
   * include an intact one. Returns that number; undefined if nothing was removed.
   */
  async #prune(wanted: (count: number) => number): Promise<number | undefined> {
    const { memberId, wallMs } = this.#dependencies
    const nowMs = wallMs()
    const own = (await this.#files()).stores.filter(({ member }) => member === memberId)
    if (wanted(own.length) >= own.length) return undefined
    for (const [at, { name }] of byAge(own, nowMs).slice(1).toReversed().entries()) {
      if (!(await this.#isIntact(name))) continue
      const kept = Math.max(wanted(own.length), at + 1)
      await this.#removeExpired(kept, nowMs)
      return kept
    }
    return undefined
  }

  /** A member cannot check an encrypted file, and relies on having read it back when it was new. */
  async #isIntact(name: string): Promise<boolean> {
    const stored = this.#dependencies.target.read(name, this.#shutdown.signal)
    try {
      for await (const _ of new BackupDecoder().content(stored, name));
      return true
    } catch (error) {
      if (error instanceof CorruptBackupError) return false
      if (error instanceof IdentityError) return true
      throw error
    }
  }

  async #removeExpired(retention: number, nowMs: number): Promise<void> {
    const { archive, memberId: member, target } = this.#dependencies
    const names = expiredFiles(await this.#files(), {
      member,
      retention,
      chain: archive?.chain,
      nowMs,
    })
    for (const name of names) await target.remove(name)
  }
}
