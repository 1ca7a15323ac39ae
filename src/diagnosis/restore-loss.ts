/** How much a restore from the automatic backups would lose right now. */
import type { MemberMetrics } from './member-metrics.js'

/** A member without a usable backup reports the time since 1970, which is longer than this. */
const NO_BACKUP_SECONDS = 1e9

/** Whether a result of `restoreLossSeconds` means that no backup is known to be usable. */
export const isTotalLoss = (seconds: number): boolean => seconds > NO_BACKUP_SECONDS

/**
 * The period up to now whose writes are in no member's backups, in seconds; undefined if no member
 * reports a backup. A member that is cut off from the leader does not know what it lacks.
 */
export function restoreLossSeconds(
  members: readonly { readonly metrics?: MemberMetrics | undefined }[],
): number | undefined {
  const all = members.flatMap(({ metrics }) => metrics ?? [])
  const connected = all.filter((metrics) => metrics.value('etcd_server_has_leader') === 1)
  const windows = (connected.length > 0 ? connected : all)
    .filter(
      (metrics) => (metrics.value('etcd_server_backup_last_success_timestamp_seconds') ?? 0) > 0,
    )
    .flatMap((metrics) => metrics.value('etcd_server_backup_loss_window_seconds') ?? [])
  return windows.length === 0 ? undefined : Math.min(...windows)
}

/** One sentence, with the period formatted by `durationText`. */
export function restoreLossText(
  seconds: number,
  durationText: (seconds: number) => string,
): string {
  if (isTotalLoss(seconds)) return 'A restore from the automatic backups may lose everything.'
  const loss =
    seconds === 0 ? 'nothing' : `the writes of the last ${durationText(Math.ceil(seconds))}`
  return `A restore from the automatic backups would lose ${loss}.`
}
