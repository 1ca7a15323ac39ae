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
  const present = metrics.samples('etcd_server_backup_problem').filter(({ value }) => value > 0)
  return Object.entries(BACKUP_PROBLEMS).flatMap(([reason, text]) =>
    present.some(({ labels }) => labels.reason === reason) ? [text] : [],
  )
}
