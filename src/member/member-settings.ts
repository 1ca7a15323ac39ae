/**
 * A member's settings, derived from the server configuration. A setting that comes from a flag is
 * required and has no default here, so that the code does not compile if the flag is disconnected.
 */
export interface MemberSettings {
  /** Duration of one Raft tick, ms (`--heartbeat-interval`). */
  readonly tickMs: number
  /** The election timeout in ticks. */
  readonly electionTicks: number
  /** Milliseconds without a leader before an election (`--election-timeout`). */
  readonly electionTimeoutMs: number
  /** Voters with a higher value are preferred as the leader (`--leader-priority`). */
  readonly leaderPriority: number
  /** Applied entries between two snapshots on disk (`--snapshot-count`), at least 1. */
  readonly snapshotCount: number
  /**
   * Applied entries that stay in the in-memory Raft log for slow followers
   * (`--snapshot-catchup-entries`).
   */
  readonly catchUpEntries: number
  /** Whether a leader reads older entries from its WAL, to avoid a snapshot. Default false. */
  readonly catchesUpFromWal?: boolean
  /**
   * Additional entries that accumulate before the in-memory Raft log is truncated. The default and
   * minimum is 1.
   */
  readonly cutSlackEntries?: number
  /**
   * Payload limit of the in-memory Raft log, bytes; it overrides `catchUpEntries`. Beyond it, the
   * log is truncated and a snapshot is saved. Default: no limit.
   */
  readonly logBytesMax?: number | undefined
  /** Largest proposal, bytes (`--max-request-bytes`). */
  readonly requestBytesMax: number
  /** Maximum backend size, bytes (`--quota-backend-bytes`); Infinity for no limit. */
  readonly quotaBytes: number
  /** Reject membership changes that would lose the quorum (`--strict-reconfig-check`). */
  readonly strictReconfigCheck: boolean
  /** Maximum time before a change is flushed to the backend, ms (`--backend-batch-interval`). */
  readonly backendBatchIntervalMs: number
  /** Rows examined per compaction batch (`--compaction-batch-limit`). */
  readonly compactionBatchLimit: number
  /** Whether batches grow with the rate of writes (`--pressure-compaction-retention`). */
  readonly compactionKeepsUp?: boolean
  /** Pause between compaction batches, ms (`--experimental-compaction-sleep-interval`). */
  readonly compactionSleepMs: number
  /**
   * A request that takes longer to apply is logged, ms (`--experimental-warning-apply-duration`).
   */
  readonly warningApplyMs: number
  /**
   * Interval between checks whether a downgrade is complete, ms (`--downgrade-check-time`); 0
   * disables them.
   */
  readonly downgradeCheckMs: number
  /**
   * A member that no one has heard from for this long is removed once it has a replacement, ms
   * (`--replace-dead-members-after`); 0 disables this.
   */
  readonly replaceDeadAfterMs: number
  /** Promote learners that have caught up (`--auto-promote-learners`). */
  readonly autoPromoteLearners: boolean
  /** Names of learners that are not promoted automatically (`--permanent-learners`). */
  readonly permanentLearners: readonly string[]
  /** Write remaining lease TTLs to the Raft log (`--experimental-enable-lease-checkpoint`). */
  readonly leaseCheckpoints: boolean
  /**
   * Persist those checkpoints across restarts (`--experimental-enable-lease-checkpoint-persist`).
   */
  readonly leaseCheckpointsPersist: boolean
  /**
   * Every lease renewal waits until the committed entries are applied
   * (`--feature-gates=FastLeaseKeepAlive=false`).
   */
  readonly renewsAfterApply: boolean
  /**
   * Admit lease revokes under a load at which other requests are rejected
   * (`--feature-gates=PriorityRequest=true`).
   */
  readonly hasPriorityRequests: boolean
  /** Replaces the default sizes. The simulator uses it to cause backlogs with small writes. */
  readonly admission?: AdmissionSizes | undefined
  /** Replaces the default limits. The simulator uses it to reach them with small writes. */
  readonly retention?: RetentionSizes | undefined
}

/** The limits up to which a leader retains entries for a follower that was sent a snapshot. */
export interface RetentionSizes {
  /** Entries in addition to `catchUpEntries`. */
  readonly entriesMax: number
}

/** The thresholds of the fair queue and the in-flight window, bytes. */
export interface AdmissionSizes {
  /** What a client may send per round of fair queuing. */
  readonly quantumBytes: number
  readonly windowBytesMin: number
  readonly windowBytesMax: number
}

const QUANTUM_BYTES = 64 * 1024
/** A thousand typical writes fit. On a fast network, the window settles near three times this. */
const WINDOW_BYTES_MIN = 512 * 1024
/** Limits the delay of a heartbeat after the entries, and fits a peer stream's buffer. */
const WINDOW_BYTES_MAX = 32 * 1024 * 1024
/** The window is at most this fraction of `logBytesMax`, as its entries are in the Raft log. */
const WINDOW_LOG_SHARE = 0.5

/** The sizes that apply to a member with these settings. */
export function admissionSizes(settings: MemberSettings): AdmissionSizes {
  const { admission, logBytesMax = Number.POSITIVE_INFINITY } = settings
  if (admission !== undefined) return admission
  const windowBytesMax = Math.min(WINDOW_BYTES_MAX, Math.ceil(logBytesMax * WINDOW_LOG_SHARE))
  const windowBytesMin = Math.min(WINDOW_BYTES_MIN, windowBytesMax)
  return { quantumBytes: QUANTUM_BYTES, windowBytesMin, windowBytesMax }
}

/** Proposals are rejected while the applied index lags the commit index by more than this. */
export const APPLY_LAG_ENTRIES_MAX = 5000
/** Factor by which that limit is raised for priority requests. */
export const PRIORITY_LIMIT_FACTOR = 2

/**
 * A follower drops the leader's entries while more bytes than this are queued for the WAL. A leader
 * that runs this program never has so many in flight (INFLIGHT_BYTES_MAX); an etcd leader can.
 */
export const WAL_QUEUE_BYTES_MAX = 256 * 1024 * 1024

/** Timeout of a proposal or a linearizable read: 5 s plus two election timeouts. */
export const requestTimeoutMs = (settings: MemberSettings): number =>
  5000 + 2 * settings.electionTimeoutMs
