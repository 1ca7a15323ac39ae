/** Limits and intervals for leases. */
import { invariant } from '../../base/invariant.js'

/** The longest TTL that can be asked for, in seconds: 285 years. */
export const LEASE_TTL_MAX = 9_000_000_000
/** How often the leader checks for expired leases. */
export const EXPIRY_PASS_MS = 500
/** Maximum leases revoked per pass. The next pass comes sooner while more have expired. */
export const EXPIRED_PER_PASS_MAX = 500
/** The revoke of an expired lease is retried if the lease still exists after this long. */
export const REVOKE_RETRY_MS = 3_000
/** Above this many leases, a new leader spreads out expiries that would pile up. */
export const PILE_UP_LEASES = 1_000
/** Maximum expiries per second after spreading; below the minimum revoke rate of 1,000. */
export const SPREAD_LEASES_PER_SECOND = 750
/** Time between two checkpoints of a lease. Leases with less time left are not checkpointed. */
export const CHECKPOINT_INTERVAL_MS = 300_000
/** Maximum checkpoints in one Raft entry. */
export const CHECKPOINTS_PER_BATCH_MAX = 1_000
/** Batches that one pass may propose. */
export const CHECKPOINT_BATCHES_PER_PASS_MAX = 500

invariant(
  SPREAD_LEASES_PER_SECOND < (EXPIRED_PER_PASS_MAX * 1_000) / EXPIRY_PASS_MS,
  'spreading leaves revoke capacity for leases that expire normally',
)

/**
 * The shortest TTL that is granted, in seconds: long enough to elect a leader between two renewals.
 */
export function minimumLeaseTtl(electionTimeoutMs: number): number {
  return Math.ceil((3 * electionTimeoutMs) / 2 / 1_000)
}
