/**
 * A snapshot contains the v2 keys and the password hashes of the v2 users. While v2 authentication
 * is the only one enabled, it therefore needs the password of a v2 user with the root role.
 */
import type { ErrorCode } from '../../../base/errors.js'
import { AUTH_ENABLED_PATH, AUTH_USERS_PATH } from '../../../base/v2/paths.js'
import { parseStoredUser } from '../../../core/auth/v2-json.js'
import { ROOT_ROLE_NAME } from '../../../core/auth/v2-role.js'
import { withRootRole } from '../../../core/auth/v2-user.js'
import { cleanPath } from '../../../core/v2store/node-path.js'
import { parseBasicAuth } from '../../../net/http1/request/basic-auth.js'
import { setTimeout } from '../../../platform/timers.js'
import type { CheckOutcome } from '../../../ports/passwords.js'
import type { CallContext } from '../../../ports/rpc.js'
import type { ServiceContext } from '../service-context.js'
import { tokenOf } from './identity.js'

/** Returns the error that rejects or ends the call, or undefined. */
export type PermissionCheck = () => ErrorCode | undefined

/**
 * Verifies the Basic credentials in the token of a call, if it needs any. Passes the check for the
 * rest of the call to `done`, synchronously unless a password is verified.
 */
export function authorizeV2Data(
  { logins, member, passwords }: Pick<ServiceContext, 'logins' | 'member' | 'passwords'>,
  call: CallContext,
  done: (check: PermissionCheck) => void,
): void {
  const isProtected = (): boolean =>
    !member.auth.isEnabled && member.state.v2.peek(AUTH_ENABLED_PATH)?.trim() === 'true'
  const anonymous: PermissionCheck = () => (isProtected() ? 'V2_ROOT_NEEDED' : undefined)
  const credentials = isProtected() ? parseBasicAuth(tokenOf(call) ?? '') : undefined
  if (credentials === undefined) {
    done(anonymous)
    return
  }
  const { user: name, password } = credentials
  const { remoteAddress } = call
  const path = cleanPath(AUTH_USERS_PATH + name)
  const stored = path.startsWith(AUTH_USERS_PATH) ? member.state.v2.peek(path) : undefined
  const user = stored === undefined ? undefined : parseStoredUser(stored)
  if (user === undefined || withRootRole(user).roles?.includes(ROOT_ROLE_NAME) !== true) {
    done(anonymous)
    return
  }
  const onChecked = (outcome: CheckOutcome): void => {
    if (outcome.kind !== 'checked') done(() => 'TOO_MANY_REQUESTS')
    else if (outcome.isRight) {
      logins.succeeded(path, remoteAddress)
      // Any change of the user ends the call.
      done(() => (member.state.v2.peek(path) === stored ? undefined : anonymous()))
    } else {
      logins.failed(path, remoteAddress, { password, passwordHash: user.password })
      done(anonymous)
    }
  }
  // The path keeps the record apart from that of a v3 user with the same name.
  const waitMs = logins.waitMs(path, remoteAddress)
  if (waitMs === undefined) done(() => 'TOO_MANY_REQUESTS')
  else setTimeout(() => passwords.check(user.password, password, onChecked, call), waitMs).unref()
}
