/** Why a member cannot serve writes and linearizable reads, with the text that operators see. */
export const UNHEALTHY_REASONS = {
  no_leader: 'no contact with a leader that has a quorum',
  disk_full: 'the disk has no free space',
  disk_stalled: 'a WAL write is not completing',
  awaiting_snapshot: 'the member is too far behind, and needs a snapshot from the leader',
  apply_lag: 'committed entries are not being applied in time',
} as const

export type UnhealthyReason = keyof typeof UNHEALTHY_REASONS

/** Whether a member can serve requests that need a quorum, and if not, why. */
export type HealthState = 'healthy' | UnhealthyReason

/** Why a server serves no clients, with the text that operators see. */
const INACTIVE_REASONS = {
  starting: 'the member is reading its data, joining its cluster or catching up',
  repairing: 'the member is repairing its data',
  waiting_for_quorum: 'the member has started, and knows no leader yet',
  stopping: 'the member is shutting down',
} as const

export type InactiveReason = keyof typeof INACTIVE_REASONS

/** The reasons that end by themselves, once the member's cluster is available. */
export const STARTUP_STATES = ['starting', 'repairing', 'waiting_for_quorum'] as const

export type StartupState = (typeof STARTUP_STATES)[number]

/** `waiting for a quorum`. */
export const startupStateText = (state: StartupState): string =>
  state === 'waiting_for_quorum' ? 'waiting for a quorum' : state

const REASONS = { ...UNHEALTHY_REASONS, ...INACTIVE_REASONS }

/** The reason with its explanation, as the health endpoints and `doctor` print it. */
export const describeUnhealthy = (reason: UnhealthyReason | InactiveReason): string =>
  `${reason}: ${REASONS[reason]}`
