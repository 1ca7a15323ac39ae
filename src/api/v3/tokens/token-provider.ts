/** The interface between authentication and a token type. */
import type { AuthObserver } from '../../../core/auth/v3-auth-state.js'
import type { RpcFailure } from '../../../ports/rpc.js'
import type { Caller } from '../access.js'

/** The result of verifying a token. */
export type TokenCheck =
  | { readonly kind: 'caller'; readonly caller: Caller }
  /** Issued by a Raft entry that this member may not have applied yet. */
  | { readonly kind: 'ahead'; readonly index: number }
  | { readonly kind: 'invalid' }

/** A new token, or the reason why none can be issued. */
export type IssuedToken =
  | { readonly kind: 'token'; readonly token: string }
  | { readonly kind: 'refused'; readonly failure: RpcFailure }

/** A token type of `--auth-token`. The member notifies it of entries that invalidate tokens. */
export interface TokenProvider extends AuthObserver {
  /** The random part of a simple token, for the Authenticate entry; '' for other token types. */
  newSimpleToken(): string
  /**
   * Issues a token once the Authenticate entry is applied; `simpleToken` is that entry's result.
   */
  issue(caller: Caller, simpleToken: string): IssuedToken
  /** Verifies a token; called for every request. `authRevision` is the current revision. */
  read(token: string, authRevision: number): TokenCheck
}
