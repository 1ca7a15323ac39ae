/** Why a leader has not handed over to a voter with a higher `--leader-priority`, as clauses. */
export const PENDING_REASONS = {
  moved: 'leadership was moved with "etcdctl move-leader" in the last 15 minutes',
  unreachable: 'it does not respond to the leader',
  unhealthy:
    'it is unhealthy, low on disk space or cut off from a quorum, or has just handed over ' +
    'because of its disk',
  partitioned: 'it cannot reach a voter that the leader reaches',
  lagging: 'it lags behind the leader',
  stabilizing: 'it has not been healthy and up to date for long enough',
  backoff: 'it has recently lost leadership or failed to take it, so the leader waits longer',
} as const
export type PendingReason = keyof typeof PENDING_REASONS
