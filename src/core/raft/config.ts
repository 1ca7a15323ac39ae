import type { LogIndex, MemberId } from '../../base/ids.js'
import { NO_MEMBER, ZERO_INDEX } from '../../base/ids.js'
import { invariant } from '../../base/invariant.js'
import { type RaftLogger, silentLogger } from './logger.js'
import { isLocalThread } from './message.js'
import type { DataLoss, Rollback } from './rollback.js'
import type { RaftStorage } from './storage.js'

/** How a leader confirms its leadership before it serves a read. */
export type ReadOnlyOption = 'safe' | 'lease-based'

/**
 * Configuration of one Raft node. A tick is a call of `tick()`; the caller chooses its duration.
 */
export interface RaftConfig {
  /** This member. Not 0, not a local storage thread. */
  readonly id: MemberId
  /**
   * Ticks without a message from the leader after which a follower may campaign. The actual timeout
   * is randomized in [electionTicks, 2 x electionTicks - 1]. Must exceed heartbeatTicks; 10 times
   * is a good ratio. A lower value detects a dead leader sooner, but mistakes a slow network for
   * one.
   */
  readonly electionTicks: number
  /** Ticks between heartbeats of a leader, at least 1. */
  readonly heartbeatTicks: number
  /** The durable log, hard state and configuration at startup. */
  readonly storage: RaftStorage
  /**
   * A uniform random integer in [0, bound). It is the only randomness, so runs are reproducible.
   */
  readonly randomBelow: (bound: number) => number
  /**
   * Last index that the state machine has applied. Later entries are delivered again. Default 0.
   */
  readonly applied?: LogIndex
  /**
   * Writes go to LOCAL_APPEND_THREAD and LOCAL_APPLY_THREAD as messages, `advance` is not used.
   * Default false.
   */
  readonly asyncStorageWrites?: boolean
  /**
   * Maximum encoded size of the entries in one MsgApp; a single entry may be larger. Default 1 MiB.
   * A smaller value recovers more smoothly, a larger one catches up with fewer messages.
   */
  readonly maxSizePerMessageBytes?: number
  /**
   * Maximum encoded size of committed entries that were delivered but not yet applied. At least one
   * entry is always delivered. Default maxSizePerMessageBytes.
   */
  readonly maxCommittedSizePerReadyBytes?: number
  /**
   * Maximum size of a leader's uncommitted payloads; further proposals are dropped. Default: no
   * limit, in which case the caller must bound its proposals.
   */
  readonly maxUncommittedEntriesBytes?: number
  /**
   * Maximum MsgApp in flight to one follower, at least 1. Default 512. Should fit the transport's
   * queue.
   */
  readonly maxInflightMessages?: number
  /**
   * Maximum payload bytes in flight to one follower, at least maxSizePerMessageBytes. Default: no
   * limit.
   */
  readonly maxInflightBytes?: number
  /**
   * A leader that has not heard from a quorum for electionTicks steps down, and members ignore vote
   * requests until its lease expires.
   */
  readonly checkQuorum?: boolean
  /**
   * Number of consecutive quorum checks that a leader may pass without a newly added voter that has
   * not responded yet, provided that no quorum is possible without the leader. Default 0.
   */
  readonly joiningChecksMax?: number
  /**
   * Asks for votes before raising the term, so that a rejoining member does not depose the leader.
   */
  readonly preVote?: boolean
  /**
   * Default 'safe': a round of heartbeats. 'lease-based' needs checkQuorum and trusts the clocks.
   */
  readonly readOnlyOption?: ReadOnlyOption
  /**
   * A follower's ReadIndex request counts as its confirmation of the leader, so that three voters
   * need no heartbeat round for it. Default false.
   */
  readonly requesterConfirmsRead?: boolean
  /**
   * Whether a follower responds to an append that only advances the commit index. Default true, as
   * in etcd, although the response repeats the previous one.
   */
  readonly respondsToCommitOnly?: boolean
  /** Default: a logger that discards everything. */
  readonly logger?: RaftLogger
  /** Followers drop proposals instead of forwarding them to the leader. Default false. */
  readonly disableProposalForwarding?: boolean
  /**
   * Appends configuration changes without validation; they are checked when applied. Default false.
   */
  readonly disableConfChangeValidation?: boolean
  /** If false, the member votes and appends, but never starts an election. Default true. */
  readonly campaigns?: boolean
  /**
   * Whether a follower that rejects a new leader's probe asks for an entry that it already has, in
   * order to detect a diverged log. Default false.
   */
  readonly requestsOverlap?: boolean
  /**
   * An acknowledged entry that the member has lost. Until its log has caught up, the member does
   * not campaign, and votes only for candidates that have the lost entries.
   */
  readonly rollback?: Rollback | undefined
  /** The member ran before and has lost its data; see `EmptyMember`. */
  readonly dataLoss?: DataLoss | undefined
  /** A leader steps down when it applies its own removal or demotion. Default false. */
  readonly stepDownOnRemoval?: boolean
}

/** A configuration with every default filled in and every bound checked. */
export type CheckedConfig = Required<RaftConfig>

const MAX_SIZE_PER_MESSAGE_BYTES = 1024 * 1024
const MAX_INFLIGHT_MESSAGES = 512

/** Fills in defaults. A value out of bounds is a programming error and throws. */
export function checkConfig(config: RaftConfig): CheckedConfig {
  const maxSizePerMessageBytes = config.maxSizePerMessageBytes ?? MAX_SIZE_PER_MESSAGE_BYTES
  const checked: CheckedConfig = {
    id: config.id,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    storage: config.storage,
    randomBelow: config.randomBelow,
    applied: config.applied ?? ZERO_INDEX,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    maxSizePerMessageBytes,
    maxCommittedSizePerReadyBytes: config.maxCommittedSizePerReadyBytes ?? maxSizePerMessageBytes,
    maxUncommittedEntriesBytes: config.maxUncommittedEntriesBytes ?? Number.POSITIVE_INFINITY,
    maxInflightMessages: config.maxInflightMessages ?? MAX_INFLIGHT_MESSAGES,
    maxInflightBytes: config.maxInflightBytes ?? Number.POSITIVE_INFINITY,
    checkQuorum: config.checkQuorum ?? false,
    joiningChecksMax: config.joiningChecksMax ?? 0,
    preVote: config.preVote ?? false,
    readOnlyOption: config.readOnlyOption ?? 'safe',
    requesterConfirmsRead: config.requesterConfirmsRead ?? false,
    respondsToCommitOnly: config.respondsToCommitOnly ?? true,
    logger: config.logger ?? silentLogger,
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    campaigns: config.campaigns ?? true,
    requestsOverlap: config.requestsOverlap ?? false,
    rollback: config.rollback,
    dataLoss: config.dataLoss,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
  }
  invariant(checked.id !== NO_MEMBER, 'id must not be 0')
  invariant(!isLocalThread(checked.id), 'id must not be that of a storage thread')
  invariant(checked.heartbeatTicks > 0, 'heartbeatTicks must be positive')
  invariant(
    checked.electionTicks > checked.heartbeatTicks,
    'electionTicks must exceed heartbeatTicks',
  )
  invariant(checked.maxInflightMessages > 0, 'maxInflightMessages must be positive')
  invariant(
    checked.maxInflightBytes >= checked.maxSizePerMessageBytes,
    'maxInflightBytes must be at least maxSizePerMessageBytes',
  )
  invariant(
    checked.maxCommittedSizePerReadyBytes > 0,
    'maxCommittedSizePerReadyBytes must be positive',
  )
  if (checked.readOnlyOption === 'lease-based') {
    invariant(checked.checkQuorum, 'lease-based reads require checkQuorum')
  }
  return checked
}
