import type { InactiveReason } from './health-state.js'

/**
 * The body of `/console/status`. A member that is starting, or is a learner, rejects or delays the
 * calls of the console, so the console asks this first. It needs no credentials.
 */
export interface ConsoleStatus {
  /** Omitted while the member serves clients. */
  readonly inactiveReason?: InactiveReason | undefined
  readonly isLearner: boolean
  /**
   * Whether the user in the query's `user` was created without a password, which no v3 call reveals
   * while authentication is disabled. Omitted while it is enabled.
   */
  readonly hasNoPassword?: boolean | undefined
  /** The other voters. Empty if authentication is enabled, because only users may list members. */
  readonly voters: readonly Readonly<{ name: string; clientUrls: readonly string[] }>[]
}
