/** Interface through which a member reports the stages of a traced request. Types only. */
import type { RequestId } from '../base/ids.js'

/** A completion callback, called once. */
type Done<Outcome> = (outcome: Outcome) => void

/**
 * Follows requests through the member. Exists only while tracing is enabled. For a request that is
 * not traced, a callback is returned unchanged.
 */
export interface RequestTracer {
  /** The current request was proposed. */
  proposed<Outcome>(id: RequestId, done: Done<Outcome>): Done<Outcome>
  /**
   * Entries are being written to the WAL. The returned function, if any, is called once they are
   * durable.
   */
  writing(entries: readonly { readonly data: Uint8Array }[]): (() => void) | undefined
  /** A proposal's entry is being applied. This stage ends when the proposal completes. */
  applying(id: RequestId): void
  /** The current request is waiting for this member to catch up (a linearizable read). */
  reading<Outcome>(done: Done<Outcome>): Done<Outcome>
}
