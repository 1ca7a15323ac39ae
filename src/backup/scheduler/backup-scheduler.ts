import type { BackupConfig } from '../../config/server-config.js'
import type { BackupProblem } from '../../diagnosis/backup-problems.js'
import { failureWithOwner } from '../../platform/fs/owner-hint.js'
import { isOutOfSpace } from '../disk-reserve.js'
import { locationProblem } from '../location-check.js'
import type { BackupContext } from './backup-context.js'
import { BackupPruner, DENIED_DELETION_ADVICE, FULL_LOCATION_ADVICE } from './backup-pruner.js'
import { CoverageSurvey } from './coverage-survey.js'
import { type SavedSnapshot, SnapshotSaver } from './snapshot-saver.js'

/** Interval of the check whether a backup is due, ms. */
const POLL_INTERVAL_MS = 60_000
/**
 * Delay before a failed backup is retried, ms. Writing a large backend to a full disk is costly.
 */
const RETRY_DELAY_MS = 300_000

/** The delay after which a due file is overdue: ten intervals, between a minute and an hour. */
const graceMs = (intervalMs: number): number =>
  Math.min(Math.max(10 * intervalMs, 60_000), 3_600_000)

type Schedule = Pick<BackupConfig, 'intervalMs' | 'logIntervalMs' | 'retention'>

/**
 * Decides when a snapshot is saved and old backups are deleted. The time of the last backup comes
 * from the file names, so a restart neither skips nor repeats a backup.
 */
export class BackupScheduler {
  readonly #config: Schedule
  readonly #context: BackupContext
  readonly #shutdown = new AbortController()
  readonly #survey: CoverageSurvey
  readonly #saver: SnapshotSaver
  readonly #pruner: BackupPruner
  readonly #startMs: number
  /** Whether the last snapshot or check of the location failed. */
  #isFailing = false
  #running: Promise<void> | undefined
  #failedMs = Number.NEGATIVE_INFINITY
  /** The last time at which no space could be freed for the WAL archive. */
  #archiveFullMs = Number.NEGATIVE_INFINITY
  /** When a snapshot was last saved because backup files had been changed or removed. */
  #replacementMs = Number.NEGATIVE_INFINITY

  constructor(config: Schedule, dependencies: Omit<BackupContext, 'signal'>) {
    const context = { ...dependencies, signal: this.#shutdown.signal }
    this.#config = config
    this.#context = context
    this.#startMs = context.wallMs()
    this.#survey = new CoverageSurvey(context)
    this.#saver = new SnapshotSaver(context)
    this.#pruner = new BackupPruner({ ...context, retention: config.retention })
    const { metrics } = context
    // Prometheus does not count the first event of a series that did not exist before.
    for (const outcome of ['success', 'failure'])
      metrics.add('etcd_server_backups_total', 0, { outcome })
    metrics.onScrape(() => {
      const survey = this.#survey
      metrics.set('etcd_server_backup_last_success_timestamp_seconds', survey.newestMs / 1000)
      metrics.set('etcd_server_backup_last_restore_timestamp_seconds', survey.restoredMs / 1000)
      metrics.set('etcd_server_backup_loss_window_seconds', survey.lossWindowMs() / 1000)
      for (const [reason, isPresent] of Object.entries(this.#problems()))
        metrics.set('etcd_server_backup_problem', Number(isPresent), { reason })
    })
  }

  /** A write that hangs never fails, and shows only as overdue. */
  #problems(): Readonly<Record<BackupProblem, boolean>> {
    const { intervalMs, logIntervalMs } = this.#config
    const { archive, wallMs } = this.#context
    const dueMs = Math.max(this.#survey.newestMs + intervalMs, this.#startMs)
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
      const { log, memberId, metrics, target, wallMs } = this.#context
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
        : await this.#survey.survey(wallMs()).catch(failureWithOwner)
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

  /** Aborts a backup in progress and removes its file. */
  async stop(): Promise<void> {
    this.#shutdown.abort()
    await this.#running
  }

  async #maybeSave(): Promise<void> {
    const { archive, log, metrics, member, target, wallMs } = this.#context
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
      const { timeMs, path, revision, bytes } = saved
      if (['replaced', 'files-lost'].includes(this.#survey.coverage)) this.#replacementMs = timeMs
      this.#survey.onSaved(saved)
      this.#pruner.onWritten()
      metrics.add('etcd_server_backups_total', 1, { outcome: 'success' })
      log.info('saved a backup', { path, revision, 'size-bytes': bytes })
      await this.#pruner.removeExpired(timeMs)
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
    const { memberId, target } = this.#context
    const problem = await locationProblem(target, memberId, this.#shutdown.signal)
    if (problem?.stopsBackups) throw new Error(problem.error)
  }

  get #retryDelayMs(): number {
    return Math.min(this.#config.intervalMs, RETRY_DELAY_MS)
  }

  /**
   * Frees space for the files that the WAL archive could not write. Each retry follows the removal
   * of an older snapshot, which bounds the loop.
   */
  async #makeSpaceForArchive(nowMs: number): Promise<void> {
    const { archive } = this.#context
    if (archive === undefined || Math.abs(nowMs - this.#archiveFullMs) < this.#retryDelayMs) return
    while (archive.isOutOfSpace) {
      if (!(await this.#pruner.freeSpace(async () => archive.nextFileBytes))) {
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
  async #saveIfDue(nowMs: number): Promise<SavedSnapshot | undefined> {
    for (;;) {
      try {
        await this.#context.archive?.begin()
        await this.#survey.survey(nowMs)
        if (!this.#isDue(nowMs)) return undefined
        this.#shutdown.signal.throwIfAborted()
        return await this.#saver.save()
      } catch (error) {
        const measure = (): Promise<number> => this.#saver.measure()
        if (!isOutOfSpace(error) || !(await this.#pruner.freeSpace(measure))) throw error
      }
    }
  }

  #isDue(nowMs: number): boolean {
    const { intervalMs } = this.#config
    const { coverage, newestMs } = this.#survey
    const ageMs = nowMs - newestMs
    if (ageMs >= intervalMs || coverage === 'other-recipients') return true
    if (coverage === 'complete' || ageMs < this.#retryDelayMs) return false
    // If another program keeps removing backup files, a new snapshot after each removal would soon
    // expire all older backups.
    return coverage === 'gap' || Math.abs(nowMs - this.#replacementMs) >= intervalMs
  }
}
