/**
 * The time that each kind of work may take in one event-loop iteration of a member, ms. Work that
 * has spent its allowance continues in the next iteration.
 */
import { invariant } from '../invariant.js'

/** The default heartbeat interval. A longer iteration delays a heartbeat. */
const ITERATION_MS_MAX = 100
/** Kept free for garbage collection, and for the steps that begin just before an allowance ends. */
const RESERVE_MS = 25

export const ALLOWANCE_MS = {
  /** The requests that all connections of a server have just received. */
  newInput: 10,
  /** The requests that found `newInput` spent in an earlier iteration. */
  waitingInput: 10,
  /** Applying committed entries. */
  apply: 8,
  /** Linearizable reads whose index has been applied. */
  readyReads: 8,
  /** Synchronous reads that wait for the disk. */
  diskWait: 20,
  /**
   * The permission checks of a keep-alive stream. A check can visit thousands of keys, and one
   * HTTP/2 frame can hold 2,000 renewals.
   */
  keepAliveChecks: 10,
  /** The steps of all v2 listings, long values and large forms. */
  v2Steps: 4,
  /** The tasks of all range reads, lease lists and checks of large transactions. */
  v3Responses: 1,
} as const

invariant(
  Object.values(ALLOWANCE_MS).reduce((sum, ms) => sum + ms, RESERVE_MS) <= ITERATION_MS_MAX,
  'the allowances of an event-loop iteration fit into a heartbeat interval',
)
