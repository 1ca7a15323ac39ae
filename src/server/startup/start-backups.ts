import { join } from 'node:path'
import { recordLogEnd } from '../../backup/archive-position.js'
import { BackupEncoder } from '../../backup/backup-encoder.js'
import { backupIdOf } from '../../backup/backup-id.js'
import { LastSnapshot } from '../../backup/last-snapshot.js'
import { openTarget } from '../../backup/open-target.js'
import type { SavedMember } from '../../backup/scheduler/backup-context.js'
import { BackupScheduler } from '../../backup/scheduler/backup-scheduler.js'
import { WalArchive } from '../../backup/wal-archive.js'
import { idToHex } from '../../base/ids.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { failureWithOwner } from '../../platform/fs/owner-hint.js'
import type { Entry } from '../../wire/raftpb.js'
import { snapshotOriginOf } from '../bootstrap/saved-history-id.js'
import { missedEntries } from './missed-entries.js'
import type { StartupContext } from './phases.js'

/** How often a member repeats that its backups could not be set up, ms. */
const REPORT_INTERVAL_MS = 300_000

interface MemberBackups {
  /** Undefined if the WAL archive is disabled. */
  readonly onEntryApplied: ((entry: Entry) => void) | undefined
  /** Starts the periodic backend snapshots of this member. */
  run(member: SavedMember): void
}

/**
 * Sets up the member's scheduled backups; undefined if they are disabled. If that fails, a new
 * member throws. A member with data reports failing backups and serves without them.
 */
export async function openMemberBackups(
  context: StartupContext,
  start: StartPoint,
): Promise<MemberBackups | undefined> {
  try {
    return await setUpBackups(context, start)
  } catch (error) {
    if (start.isNew) throw error
    const { log, metrics, timers } = context
    const report = (): void => {
      metrics.add('etcd_server_backups_total', 1, { outcome: 'failure' })
      log.error('failed to save a backup', {
        error: failureWithOwner(error),
        advice: 'correct this and restart the member; until then it serves without backups',
      })
    }
    report()
    timers.every(REPORT_INTERVAL_MS, report)
    metrics.onScrape(() => {
      metrics.set('etcd_server_backup_problem', 1, { reason: 'snapshot_failing' })
      metrics.set('etcd_server_backup_loss_window_seconds', context.clock.wallMs() / 1000)
    })
    return undefined
  }
}

async function setUpBackups(
  context: StartupContext,
  start: StartPoint,
): Promise<MemberBackups | undefined> {
  const { closers, clock, config, log, metrics, timers } = context
  const data = join(config.dataDir, 'member')
  const positionPath = join(data, 'archived')
  const logEnd = start.forcedAfter ?? start.storage.lastIndex()
  // Also if this process makes no backups: a later one resumes the WAL archive.
  await recordLogEnd(positionPath, logEnd).catch((error: unknown) =>
    log.warn('failed to record the end of the WAL; backups may miss a rollback of this member', {
      path: positionPath,
      error: failureWithOwner(error),
    }),
  )
  if (config.backups === undefined) return undefined
  const { location, logIntervalMs } = config.backups
  const memberId = `${idToHex(start.id)}.${backupIdOf(join(data, 'backup-id'))}`
  const target = await openTarget(location, memberId, { path: data })
  closers.add('backup target', async () => target.close())
  const encoder = new BackupEncoder(config.backups)
  closers.add('backup encoder', () => encoder.close())
  await encoder.checkRecipients(log)
  const lastSnapshot = new LastSnapshot(join(data, 'last-backup'), config.backups.recipients)
  const wallMs = (): number => clock.wallMs()
  const shared = { target, encoder, lastSnapshot, memberId, log, metrics }
  const archive =
    logIntervalMs === 0
      ? undefined
      : new WalArchive({
          ...shared,
          clock: { wallMs, steadyMs: () => clock.monotonicMs() },
          clusterId: start.clusterId,
          positionPath,
          logEnd,
        })
  if (archive !== undefined) {
    const through = start.snapshot?.metadata.index ?? 0
    const wal = { disk: nodeDisk, directory: config.walDir }
    for (const entry of missedEntries(wal, { last: archive.last, through })) archive.append(entry)
    closers.add('WAL archive', () => archive.stop())
    timers.every(logIntervalMs, () => void archive.flush())
  }
  const { backups: schedule } = config
  return {
    onEntryApplied: archive && ((entry) => archive.append(entry)),
    run: (member) => {
      const origin = () => snapshotOriginOf(start.clusterId, config.dataDir)
      const backups = new BackupScheduler(schedule, { ...shared, wallMs, member, archive, origin })
      closers.add('backups', () => backups.stop())
      void backups.checkLocation()
      timers.every(backups.pollIntervalMs, () => void backups.poll())
    },
  }
}
