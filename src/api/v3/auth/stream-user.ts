import type { ErrorCode } from '../../../base/errors.js'
import type { AccountHandle } from '../../../core/auth/v3-auth-state.js'
import type { CallContext } from '../../../ports/rpc.js'
import type { ServedMember } from '../served-member.js'
import { tokenOf } from './identity.js'

/**
 * The user of a running stream. A stream outlives its token, but not the account or the password
 * that the token was issued for.
 */
export class StreamUser {
  /** '' = the caller is not authenticated. */
  readonly name: string
  readonly #member: Pick<ServedMember, 'auth'>
  /** Undefined for a caller that is identified by its certificate. */
  readonly #passwordHash: string | undefined
  #account: AccountHandle | undefined
  #isPasswordChanged = false

  constructor(member: Pick<ServedMember, 'auth'>, call: CallContext, name: string) {
    this.name = name
    this.#member = member
    this.#account = member.auth.accountOf(name)
    this.#passwordHash = tokenOf(call) === undefined ? undefined : this.#account?.passwordHash
  }

  /** Why the stream has lost its user, if it has and authentication is enabled. */
  check(): ErrorCode | undefined {
    const { auth } = this.#member
    if (auth.isUnavailable) return 'STOPPED'
    if (this.#passwordHash !== undefined && this.#account?.isDeleted === false) {
      const hash = auth.accountOf(this.name)?.passwordHash
      this.#isPasswordChanged ||= hash !== undefined && hash !== this.#passwordHash
    }
    this.#account &&= auth.followAccount(this.name, this.#account)
    if (!auth.isEnabled) return undefined
    if (this.name === '') return 'USER_EMPTY'
    if (this.#isPasswordChanged) return 'INVALID_AUTH_TOKEN'
    // A new user with the name of a deleted one does not inherit its streams.
    return this.#account === undefined ? 'PERMISSION_DENIED' : undefined
  }
}
