/** What a queue can find out about the caller of a waiting request. */
export interface WaitingCaller {
  /** The caller cancelled, its deadline passed, or its connection closed. */
  readonly isCancelled?: boolean
  /** The same, but the request must still get a response. See `CallContext.isAbandoned`. */
  readonly isAbandoned?: boolean | undefined
}

/**
 * Whether the caller of a write no longer waits for it. Such a write must not be proposed: it could
 * overwrite what the caller has written since. False without a caller.
 */
export const isCallerGone = (caller: WaitingCaller | undefined): boolean =>
  caller !== undefined && (caller.isCancelled === true || caller.isAbandoned === true)
