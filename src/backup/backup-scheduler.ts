import type { Metrics } from '../api/ops/metrics.js'
import type { LogIndex, Revision } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import type { BackupConfig } from '../config/server-config.js'
import type { Membership } from '../core/membership/membership.js'
import type { FrozenStore } from '../core/v2store/frozen-store.js'
import type { V2Store } from '../core/v2store/store.js'
import type { BackupProblem } from '../diagnosis/backup-problems.js'
import type { CapturedSnapshot } from '../member/snapshot/snapshotter.js'
import { failureWithOwner } from '../platform/fs/owner-hint.js'
import type { DatabaseFile } from '../ports/key-value-engine.js'
import type { Log } from '../ports/log.js'
import type { Backend } from '../store/backend/backend.js'
import type { BackendSnapshots } from '../store/backend/backend-snapshots.js'
import { promised } from '../store/backend/promised.js'
import { type LargeSnapshot, snapshotFileParts } from '../store/snapshot/snapshot-file.js'
import type { BackupEncoder } from './backup-encoder.js'
import {
  BackupPruner,
  DENIED_DELETION_ADVICE,
  FULL_LOCATION_ADVICE,
  type Inventory,
} from './backup-pruner.js'
import type { BackupTarget, NextChunk } from './backup-target.js'
import { isSameMember, type LogFilter, listBackups } from './chains.js'
import { isOutOfSpace } from './disk-reserve.js'
import {
  type BackupFiles,
  groupParsedNames,
  isEncryptedName,
  positionName,
  positionOf,
  storeName,
} from './file-names.js'
import type { LastSnapshot } from './last-snapshot.js'
import { locationProblem } from './location-check.js'
import { mergeTimelines, rangesOf } from './restorable-ranges.js'
import { lastRestoreMs } from './restore-marker.js'
import { findTimelines } from './timelines.js'
import type { WalArchive } from './wal-archive.js'

/** Interval of the check whether a backup is due, ms. */
const POLL_INTERVAL_MS = 60_000
/**
 * Delay before a failed backup is retried, ms. Writing a large backend to a full disk is costly.
 */
const RETRY_DELAY_MS = 300_000

/** The delay after which a due file is overdue: ten intervals, between a minute and an hour. */
const graceMs = (intervalMs: number): number =>
  Math.min(Math.max(10 * intervalMs, 60_000), 3_600_000)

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

type Schedule = Pick<BackupConfig, 'intervalMs' | 'logIntervalMs' | 'retention'>

interface Dependencies {
  readonly member: SavedMember
  /** The owner of the files (`StoreName.member`). Several members may share a directory. */
  readonly memberId: string
  readonly target: BackupTarget
  readonly encoder: BackupEncoder
  readonly lastSnapshot: LastSnapshot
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
  readonly snapshot: CapturedSnapshot
}

/** The time of a new backup, and the fields of its log line. */
interface SavedBackup {
  readonly timeMs: number
  readonly path: string
  readonly revision: number
  readonly 'size-bytes': number
}

/**
 * What a restore would get from the newest snapshot and the WAL archive after it.
 *
 * - `complete`: everything that the member has written.
 * - `gap`: the member could not archive some entries.
 * - `files-lost`: archive files that it wrote are missing, or cannot be decrypted.
 * - `replaced`, `other-recipients`: nothing for certain; see `SnapshotState`.
 * - `none`: there is no snapshot.
 */
type Coverage = 'complete' | 'gap' | 'files-lost' | 'replaced' | 'other-recipients' | 'none'

/** The states in which a restore gets less than the member once saved. */
const PROBLEMS: Partial<Record<Coverage, string>> = {
  'files-lost': 'WAL archive files after the newest snapshot are missing or for other recipients',
  replaced: 'the newest snapshot file was changed after it was saved',
  'other-recipients': 'the newest snapshot is not known to be for the configured recipients',
}

/**
 * Saves a backend snapshot periodically and deletes old backups. The time of the last backup comes
 * from the file names, so a restart neither skips nor repeats a backup.
 */
export class BackupScheduler {
  readonly #config: Schedule
  readonly #dependencies: Dependencies
  readonly #shutdown = new AbortController()
  readonly #pruner: BackupPruner
  readonly #startMs: number
  /** Whether the last snapshot or check of the location failed. */
  #isFailing = false
  #running: Promise<void> | undefined
  #coverage: Coverage = 'none'
  #newestMs = 0
  #restoredMs = 0
  /** The index of the newest snapshot at the last survey. Earlier entries need not be listed. */
  #newestIndex = Number.POSITIVE_INFINITY
  /** The chain of the WAL archive that was last seen to have a snapshot to be replayed onto. */
  #restorableChain: string | undefined
  /** The revision of the last snapshot that this process saved. */
  #savedRevision: number | undefined
  /** A restore has all writes before this time. */
  #recoveryPointMs = 0
  #failedMs = Number.NEGATIVE_INFINITY
  /** The last time at which no space could be freed for the WAL archive. */
  #archiveFullMs = Number.NEGATIVE_INFINITY
  /** When a snapshot was last saved because backup files had been changed or removed. */
  #replacementMs = Number.NEGATIVE_INFINITY

  constructor(config: Schedule, dependencies: Dependencies) {
    this.#config = config
    this.#dependencies = dependencies
    this.#startMs = dependencies.wallMs()
    const { signal } = this.#shutdown
    this.#pruner = new BackupPruner({ ...dependencies, retention: config.retention, signal })
    const { metrics } = dependencies
    // Prometheus does not count the first event of a series that did not exist before.
    for (const outcome of ['success', 'failure'])
      metrics.add('etcd_server_backups_total', 0, { outcome })
    metrics.onScrape(() => {
      metrics.set('etcd_server_backup_last_success_timestamp_seconds', this.#newestMs / 1000)
      metrics.set('etcd_server_backup_last_restore_timestamp_seconds', this.#restoredMs / 1000)
      metrics.set('etcd_server_backup_loss_window_seconds', this.#lossWindowMs() / 1000)
      for (const [reason, isPresent] of Object.entries(this.#problems()))
        metrics.set('etcd_server_backup_problem', Number(isPresent), { reason })
    })
  }

  /** A write that hangs never fails, and shows only as overdue. */
  #problems(): Readonly<Record<BackupProblem, boolean>> {
    const { intervalMs, logIntervalMs } = this.#config
    const { archive, wallMs } = this.#dependencies
    const dueMs = Math.max(this.#newestMs + intervalMs, this.#startMs)
    return {
      snapshot_failing: this.#isFailing,
      snapshot_overdue: wallMs() > dueMs + graceMs(intervalMs),
      archive_failing: archive?.isFailing === true,
      archive_overdue: (archive?.lagMs ?? 0) > logIntervalMs + graceMs(logIntervalMs),
    }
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
      const problem = await locationProblem(target, memberId, signal)
      if (problem?.stopsBackups === false && !signal.aborted) {
        log.warn('old backups cannot be deleted', {
          directory: target.displayName,
          error: problem.error,
          advice: DENIED_DELETION_ADVICE,
        })
      }
      const error = problem?.stopsBackups
        ? problem.error
        : await this.#survey(wallMs()).catch(failureWithOwner)
      if (typeof error !== 'string' || signal.aborted) return
      this.#isFailing = true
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
    if (!['complete', 'gap', 'files-lost'].includes(this.#coverage)) return nowMs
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
      await this.#makeSpaceForArchive(nowMs)
      const saved = await this.#saveIfDue(nowMs)
      if (saved === undefined && this.#isFailing) await this.#assertLocationWorks()
      this.#isFailing = false
      if (saved === undefined) return
      const { timeMs, ...fields } = saved
      this.#pruner.onWritten()
      metrics.add('etcd_server_backups_total', 1, { outcome: 'success' })
      log.info('saved a backup', fields)
      await this.#pruner.removeExpired((isWanted) => this.#inventory(timeMs, isWanted))
    } catch (error) {
      if (this.#shutdown.signal.aborted) return
      this.#isFailing = true
      this.#failedMs = nowMs
      metrics.add('etcd_server_backups_total', 1, { outcome: 'failure' })
      log.error('failed to save a backup', {
        directory: target.displayName,
        error: failureWithOwner(error),
        ...(isOutOfSpace(error) && { advice: FULL_LOCATION_ADVICE }),
      })
    }
  }

  /** A location that can be listed again may still reject writes. */
  async #assertLocationWorks(): Promise<void> {
    const { memberId, target } = this.#dependencies
    const problem = await locationProblem(target, memberId, this.#shutdown.signal)
    if (problem?.stopsBackups) throw new Error(problem.error)
  }

  get #retryDelayMs(): number {
    return Math.min(this.#config.intervalMs, RETRY_DELAY_MS)
  }

  /**
   * Saves a snapshot if one is due. Each retry follows the removal of an older snapshot, which
   * bounds the loop.
   */
  async #makeSpaceForArchive(nowMs: number): Promise<void> {
    const { archive } = this.#dependencies
    if (archive === undefined || Math.abs(nowMs - this.#archiveFullMs) < this.#retryDelayMs) return
    while (archive.isOutOfSpace) {
      if (!(await this.#freeSpace(async () => archive.nextFileBytes))) {
        this.#archiveFullMs = nowMs
        return
      }
      const before = archive.lastWritten
      await archive.flush()
      if (archive.lastWritten > before) this.#pruner.onWritten()
    }
  }

  /**
   * Saves a snapshot if one is due. Each retry follows the removal of an older snapshot, which
   * bounds the loop.
   */
  async #saveIfDue(nowMs: number): Promise<SavedBackup | undefined> {
    for (;;) {
      try {
        await this.#dependencies.archive?.begin()
        await this.#survey(nowMs)
        if (!this.#isDue(nowMs)) return undefined
        this.#shutdown.signal.throwIfAborted()
        return await this.#save()
      } catch (error) {
        if (!isOutOfSpace(error) || !(await this.#freeSpace(() => this.#measure()))) throw error
      }
    }
  }

  #isDue(nowMs: number): boolean {
    const { intervalMs } = this.#config
    const ageMs = nowMs - this.#newestMs
    if (ageMs >= intervalMs || this.#coverage === 'other-recipients') return true
    if (this.#coverage === 'complete' || ageMs < this.#retryDelayMs) return false
    // If another program keeps removing backup files, a new snapshot after each removal would soon
    // expire all older backups.
    return this.#coverage === 'gap' || Math.abs(nowMs - this.#replacementMs) >= intervalMs
  }

  /** Finds out what the backups of this member can restore. */
  async #survey(nowMs: number): Promise<void> {
    const { archive, lastSnapshot, log, memberId, target } = this.#dependencies
    // Read before the listing, which may miss the files that are written meanwhile.
    const written = archive && { chain: archive.chain, index: archive.lastWritten }
    const listedAfter = this.#newestIndex
    const files = this.#ownFiles(
      await this.#list((one) => one.last > listedAfter && isSameMember(one.member, memberId)),
    )
    // A clock that was set back must neither stop backups nor trigger one at every poll.
    const newest = files.stores.findLast((one) => one.member === memberId && one.timeMs <= nowMs)
    const position = newest && positionOf(newest.name, files)
    this.#newestIndex = position?.index ?? Number.POSITIVE_INFINITY
    if (this.#newestIndex < listedAfter) return this.#survey(nowMs)
    let coverage: Coverage = 'none'
    if (newest !== undefined) {
      const state = await lastSnapshot.stateOf(newest.name, target, this.#shutdown.signal)
      if (state !== 'usable') coverage = state
      else coverage = written ? this.#archiveCoverage(files, newest.name, written) : 'complete'
    }
    const problem = PROBLEMS[coverage]
    if (problem !== undefined && coverage !== this.#coverage)
      log.warn('a new backup is needed', { snapshot: newest?.name, reason: problem })
    const newestMs = newest?.timeMs ?? 0
    if (problem !== undefined || newestMs < this.#newestMs) {
      // The files that the recovery point relied on are gone.
      this.#recoveryPointMs = 0
      this.#savedRevision = undefined
    }
    this.#coverage = coverage
    this.#newestMs = newestMs
    this.#restorableChain = coverage === 'complete' ? written?.chain : undefined
    // Advances the recovery point also if nobody reads the metrics.
    this.#lossWindowMs()
  }

  /** Whether a restore from the snapshot `store` reaches the last entry that was archived. */
  #archiveCoverage(
    files: BackupFiles,
    store: string,
    { chain, index }: { readonly chain: string; readonly index: number },
  ): Coverage {
    const { lastSnapshot, memberId: member } = this.#dependencies
    const unusable = new Set([
      ...files.stores.filter(({ name }) => name !== store).map(({ name }) => name),
      ...files.logs
        .filter(({ name }) => isEncryptedName(name) && !lastSnapshot.isEncrypted)
        .map(({ name }) => name),
    ])
    const timeline = mergeTimelines(findTimelines(files, new Map(), { member, chain }), '')
    const [range] = rangesOf(timeline, unusable)
    if (range !== undefined && range.lastIndex >= index) return 'complete'
    return positionOf(store, files)?.chain === chain ? 'files-lost' : 'gap'
  }

  async #save(): Promise<SavedBackup> {
    const { target, encoder, lastSnapshot, memberId, member, wallMs } = this.#dependencies
    const { signal } = this.#shutdown
    let position: LogPosition | undefined
    let revision = 0
    let timeMs = 0
    let index = member.backend.consistentIndex
    const store = await this.#openFile(() => {
      // Read at the cut, not earlier: a point-in-time restore must not start from a snapshot that
      // contains later writes.
      timeMs = wallMs()
      revision = member.currentRevision
      index = member.backend.consistentIndex
      position = this.#currentPosition()
      return position?.snapshot.v2
    })
    let positionFile: string | undefined
    try {
      if (position !== undefined) positionFile = await this.#savePosition(timeMs, index, position)
      const next: NextChunk = () => store.next()
      const file = await encoder.write(target, storeName(memberId, timeMs), next, signal)
      await lastSnapshot.record(file)
      if (this.#coverage === 'replaced' || this.#coverage === 'files-lost')
        this.#replacementMs = timeMs
      this.#coverage = 'complete'
      this.#restorableChain = position?.chain
      this.#newestMs = timeMs
      this.#savedRevision = revision
      const path = `${target.displayName.replace(/\/$/, '')}/${file.name}`
      return { timeMs, path, revision, 'size-bytes': file.bytes }
    } catch (error) {
      if (positionFile !== undefined && isOutOfSpace(error))
        await target.remove(positionFile).catch(() => undefined)
      throw error
    } finally {
      store.close()
    }
  }

  /** `onCut` returns the v2 store if it has frozen it, so that this is not done twice. */
  #openFile(onCut?: () => FrozenStore | undefined): Promise<DatabaseFile> {
    const { backend, state } = this.#dependencies.member
    const capture = (): FrozenStore | undefined => {
      const frozen = onCut?.()
      return state.v2.holdsOnlyClusterData ? undefined : (frozen ?? state.v2.freeze())
    }
    return promised((done) =>
      backend.whole.openDatabaseFile(done, { onCut: capture, isTransient: false }),
    )
  }

  /** The space that a backup would take now, bytes. */
  async #measure(): Promise<number> {
    const { archive, encoder, member } = this.#dependencies
    const body = await this.#openFile()
    try {
      const position = archive && (await promised<LargeSnapshot>(member.snapshot().encode))
      const positionBytes = position?.data.length ?? 0
      return positionBytes + (await encoder.measure(() => body.next(), this.#shutdown.signal))
    } finally {
      body.close()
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
    const parts = snapshotFileParts(await promised<LargeSnapshot>(snapshot.encode))
    const written = await encoder.write(
      target,
      name,
      async () => {
        // Each part takes time to encode, and the next one overwrites it.
        await new Promise((resolve) => setImmediate(resolve))
        const part = parts.next()
        return part.done === true ? undefined : part.value.slice()
      },
      this.#shutdown.signal,
    )
    await archive?.recordSnapshot({ chain, index })
    return written.name
  }

  async #list(isWanted: LogFilter): Promise<BackupFiles> {
    const { target } = this.#dependencies
    const { files, otherNames } = await listBackups(target, this.#shutdown.signal, isWanted)
    this.#restoredMs = lastRestoreMs(otherNames)
    return files
  }

  /** The files of this member, including those from other copies of its data directory. */
  #ownFiles({ stores, positions, logs, starts }: BackupFiles): BackupFiles {
    const { memberId } = this.#dependencies
    const all = [...stores, ...positions, ...logs, ...starts]
    return groupParsedNames(all.filter(({ member }) => isSameMember(member, memberId)))
  }

  async #inventory(nowMs: number, isWanted: LogFilter): Promise<Inventory> {
    const { archive, member } = this.#dependencies
    const all = await this.#list(isWanted)
    const files = this.#ownFiles(all)
    return { files, all, removedIds: member.membership.removedIds(), chain: archive?.chain, nowMs }
  }

  async #freeSpace(measure: () => Promise<number>): Promise<boolean> {
    const { memberId, wallMs } = this.#dependencies
    const inventory = await this.#inventory(wallMs(), ({ member }) => member === memberId)
    return this.#pruner.freeSpace(inventory, measure)
  }
}
