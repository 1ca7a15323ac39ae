import { backupProblemsOf } from '../../../src/diagnosis/backup-problems.js'
import { type ClusterReport, nameOf } from './examination.js'

/** The automatic backups of one member. */
export interface BackupState {
  readonly name: string
  /** What is failing or overdue now. */
  readonly problems: readonly string[]
  /** When the latest successful backup started; undefined = there is none. */
  readonly lastBackupMs: number | undefined
  /** When a backup from this location was last restored; undefined = never. */
  readonly lastRestoreMs: number | undefined
  /** Undefined = the member has not archived its WAL since it started. */
  readonly archiveLagSeconds: number | undefined
  /** Failed backups and failed WAL archive files since the member started. */
  readonly failures: number
}

const NAME = 'etcd_server_backup'

/** The members that have made or attempted an automatic backup. */
export function backupsOf({ members }: ClusterReport): BackupState[] {
  return members.flatMap(({ member, metrics }) => {
    if (metrics === undefined) return []
    const timeOf = (name: string): number | undefined =>
      (metrics.value(name) ?? 0) * 1000 || undefined
    const failures = [`${NAME}s_total`, `${NAME}_log_files_total`]
      .flatMap((name) => metrics.samples(name))
      .reduce((sum, { labels, value }) => sum + (labels.outcome === 'failure' ? value : 0), 0)
    const lastBackupMs = timeOf(`${NAME}_last_success_timestamp_seconds`)
    const problems = backupProblemsOf(metrics)
    if (lastBackupMs === undefined && failures === 0 && problems.length === 0) return []
    const lag = metrics.value(`${NAME}_log_lag_seconds`) ?? 0
    const isArchiving = lag > 0 || (metrics.value(`${NAME}_log_files_total`) ?? 0) > 0
    return {
      name: nameOf(member),
      problems,
      lastBackupMs,
      lastRestoreMs: timeOf(`${NAME}_last_restore_timestamp_seconds`),
      archiveLagSeconds: isArchiving ? lag : undefined,
      failures,
    }
  })
}
