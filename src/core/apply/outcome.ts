import type { ErrorCode } from '../../base/errors.js'
import type { Revision } from '../../base/ids.js'
import type { DeferredReads } from '../mvcc/txn/response-reads.js'

/** The result of applying a committed request, for its proposer. */
export type ApplyOutcome =
  | {
      readonly kind: 'applied'
      /** The response message without its header. Its type depends on the operation. */
      readonly response: object
      /** Reads that `response` lacks. Hold their revisions before the next entry is applied. */
      readonly deferred?: DeferredReads | undefined
      /** For the response header. */
      readonly revision: Revision
    }
  | {
      readonly kind: 'failed'
      readonly code: ErrorCode
      /** A more specific message than the one in the error catalogue. */
      readonly message?: string
      /** The proposal timed out before Raft accepted it, so it can never be applied. */
      readonly isUnsubmitted?: boolean
    }
