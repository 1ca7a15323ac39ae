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

/** Why a server has no running member, with the text that operators see. */
export const INACTIVE_REASONS = {
  starting: 'the member is reading its data or waiting to join its cluster',
  repairing: 'the member is repairing its data',
  stopping: 'the member is shutting down',
} as const

export type InactiveReason = keyof typeof INACTIVE_REASONS

const REASONS = { ...UNHEALTHY_REASONS, ...INACTIVE_REASONS }

/** The reason with its explanation, as the health endpoints and `doctor` print it. */
export const describeUnhealthy = (reason: UnhealthyReason | InactiveReason): string =>
  `${reason}: ${REASONS[reason]}`
