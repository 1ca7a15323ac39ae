import type { ErrorCode } from '../../../base/errors.js'
import type { CallContext } from '../../../ports/rpc.js'
import type { ServiceContext } from '../service-context.js'
import { StreamUser } from './stream-user.js'

/**
 * Returns the permission check of a running stream that needs the root role. It reports the error
 * that must end the stream, or undefined.
 */
export function adminStreamCheck(
  { access, member }: Pick<ServiceContext, 'access' | 'member'>,
  call: CallContext,
): () => ErrorCode | undefined {
  const caller = access.authenticate(call)
  const user = new StreamUser(member, call, typeof caller === 'string' ? '' : caller.username)
  return () => {
    const { auth } = member
    const isAllowed = !auth.isEnabled || auth.isAdmin(user.name)
    return user.check() ?? (isAllowed ? undefined : 'PERMISSION_DENIED')
  }
}
