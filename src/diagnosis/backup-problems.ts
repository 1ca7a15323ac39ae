/** The current problems of a member's automatic backups. */
import type { MemberMetrics } from './member-metrics.js'

/** The `reason` labels of `etcd_server_backup_problem`, with their descriptions. */
const BACKUP_PROBLEMS = {
  snapshot_failing: 'snapshots are failing',
  snapshot_overdue: 'a snapshot is overdue',
  archive_failing: 'the WAL archive is failing',
  archive_overdue: 'the WAL archive is overdue',
} as const

/** A `reason` label of `etcd_server_backup_problem`. */
export type BackupProblem = keyof typeof BACKUP_PROBLEMS

/** The descriptions of a member's problems; empty if its backups work or are disabled. */
export function backupProblemsOf(metrics: MemberMetrics): readonly string[] {
  const has = (name: string, label: string, text: string): boolean =>
    metrics.samples(name).some(({ labels, value }) => labels[label] === text && value > 0)
  if (metrics.value('etcd_server_backup_problem') !== undefined) {
    return Object.entries(BACKUP_PROBLEMS).flatMap(([reason, text]) =>
      has('etcd_server_backup_problem', 'reason', reason) ? [text] : [],
    )
  }
  // Releases up to 0.12.0 only count failures, which may have ended if there is a backup.
  const hasNeverWorked =
    has('etcd_server_backups_total', 'outcome', 'failure') &&
    (metrics.value('etcd_server_backup_last_success_timestamp_seconds') ?? 0) === 0
  return hasNeverWorked ? [BACKUP_PROBLEMS.snapshot_failing] : []
}
