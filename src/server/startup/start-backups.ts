import { join } from 'node:path'
import { BackupEncoder } from '../../backup/backup-encoder.js'
import { backupIdOf } from '../../backup/backup-id.js'
import { BackupScheduler, type SavedMember } from '../../backup/backup-scheduler.js'
import { LastSnapshot } from '../../backup/last-snapshot.js'
import { missedEntries } from '../../backup/missed-entries.js'
import { openTarget } from '../../backup/open-target.js'
import { WalArchive } from '../../backup/wal-archive.js'
import { idToHex } from '../../base/ids.js'
import type { StartPoint } from '../../member/compose/start-point.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import type { Entry } from '../../wire/raftpb.js'
import type { StartupContext } from './phases.js'

interface MemberBackups {
  /** Undefined if the WAL archive is disabled. */
  readonly onEntryApplied: ((entry: Entry) => void) | undefined
  /** Starts the periodic backend snapshots of this member. */
  run(member: SavedMember): void
}

/** Sets up the member's scheduled backups; undefined if they are disabled. */
export async function openMemberBackups(
  context: StartupContext,
  start: StartPoint,
): Promise<MemberBackups | undefined> {
  const { closers, clock, config, log, metrics, timers } = context
  if (config.backups === undefined) return undefined
  const { location, logIntervalMs } = config.backups
  const data = join(config.dataDir, 'member')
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
          positionPath: join(data, 'archived'),
          logEnd: start.forcedAfter ?? start.storage.lastIndex(),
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
      const backups = new BackupScheduler(schedule, { ...shared, wallMs, member, archive })
      closers.add('backups', () => backups.stop())
      void backups.checkLocation()
      timers.every(backups.pollIntervalMs, () => void backups.poll())
    },
  }
}
