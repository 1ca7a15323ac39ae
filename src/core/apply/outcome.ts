import type { ErrorCode } from '../../base/errors.js'
import type { Revision } from '../../base/ids.js'

/** The result of applying a committed request, for its proposer. */
export type ApplyOutcome =
  | {
      readonly kind: 'applied'
      /** The response message without its header. Its type depends on the operation. */
      readonly response: object
      /** For the response header. */
      readonly revision: Revision
    }
  | {
      readonly kind: 'failed'
      readonly code: ErrorCode
      /** A more specific message than the one in the error catalogue. */
      readonly message?: string
    }
