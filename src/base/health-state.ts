/** Why a member cannot serve writes and linearizable reads, with the text that operators see. */
export const UNHEALTHY_REASONS = {
  no_leader: 'no contact with a leader that has a quorum',
  disk_full: 'the disk has no free space',
  disk_stalled: 'a WAL write is not completing',
  apply_lag: 'committed entries are not being applied in time',
} as const

export type UnhealthyReason = keyof typeof UNHEALTHY_REASONS

/** Whether a member can serve requests that need a quorum, and if not, why. */
export type HealthState = 'healthy' | UnhealthyReason

/** The reason with its explanation, as the health endpoints and `doctor` print it. */
export const describeUnhealthy = (reason: UnhealthyReason): string =>
  `${reason}: ${UNHEALTHY_REASONS[reason]}`
