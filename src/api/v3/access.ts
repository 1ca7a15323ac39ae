import type { ErrorCode } from '../../base/errors.js'
import type { Caller } from '../../core/auth/authorize.js'
import type { CallContext } from '../../ports/rpc.js'

export type { Caller }

/** Authentication and authorization. Called for every request, so it must be fast and not throw. */
export interface Access {
  /** The caller's identity, or the authentication error. */
  authenticate(call: CallContext): Caller | ErrorCode
  /**
   * Whether a rejected token may become valid once this member has caught up: another member may
   * have just issued it.
   */
  isTokenAhead(call: CallContext): boolean
  /**
   * The authorization error, or `undefined` if the call is allowed. A method with a request stream
   * is checked once, without a request.
   */
  authorize(caller: Caller, path: string, request: unknown): ErrorCode | undefined
}
