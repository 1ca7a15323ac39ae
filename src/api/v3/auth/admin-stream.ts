import type { ErrorCode } from '../../../base/errors.js'
import type { CallContext } from '../../../ports/rpc.js'
import type { ServiceContext } from '../service-context.js'

/**
 * Returns the permission check of a running stream that needs the root role. It reports the error
 * that must end the stream, or undefined. As for watches, it checks the user and not the token,
 * which may expire during the stream.
 */
export function adminStreamCheck(
  { access, member }: Pick<ServiceContext, 'access' | 'member'>,
  call: CallContext,
): () => ErrorCode | undefined {
  const caller = access.authenticate(call)
  const username = typeof caller === 'string' ? '' : caller.username
  let account = member.auth.accountOf(username)
  return () => {
    const { auth } = member
    account &&= auth.followAccount(username, account)
    if (!auth.isEnabled) return undefined
    if (username === '') return 'USER_EMPTY'
    // A new user with the name of a deleted one does not inherit its streams.
    const isAllowed = account !== undefined && auth.isAdmin(username)
    return isAllowed ? undefined : 'PERMISSION_DENIED'
  }
}
