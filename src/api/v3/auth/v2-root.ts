/**
 * While v2 authentication is the only one enabled, the v3 calls that lead to the v2 data need a v2
 * user with the root role. A snapshot and a new member receive that data, and whoever controls the
 * v3 users can enable v3 authentication and then do both.
 */
import type { ErrorCode } from '../../../base/errors.js'
import { AUTH_ENABLED_PATH } from '../../../base/v2/paths.js'
import { parseStoredUser } from '../../../core/auth/v2-json.js'
import { ROOT_ROLE_NAME } from '../../../core/auth/v2-role.js'
import { withRootRole } from '../../../core/auth/v2-user.js'
import { v2UserPath } from '../../../core/v2store/user-path.js'
import { parseBasicAuth } from '../../../net/http1/request/basic-auth.js'
import { verifyPassword } from '../../../platform/passwords/verify-password.js'
import type { CallContext, RpcMethod, UnaryMethod } from '../../../ports/rpc.js'
import { failureOf } from '../failures.js'
import type { ServiceContext } from '../service-context.js'
import { tokenOf } from './identity.js'

/** Returns the error that rejects or ends the call, or undefined. */
export type PermissionCheck = () => ErrorCode | undefined

/** The unary methods that need a v2 root user. The v2 API has the same rule for its members. */
const GUARDED = new Set(
  [
    'Cluster/MemberAdd',
    'Cluster/MemberRemove',
    'Cluster/MemberUpdate',
    'Auth/AuthEnable',
    'Auth/UserAdd',
    'Auth/UserChangePassword',
    'Auth/UserGrantRole',
  ].map((name) => `/etcdserverpb.${name}`),
).add('/overviewpb.Overview/Throttle')

/** Adds the check for a v2 root user to a unary method that needs it. */
export function guardV2Data(context: ServiceContext, method: RpcMethod): RpcMethod {
  if (method.kind !== 'unary' || !GUARDED.has(method.path)) return method
  const unguarded = method as UnaryMethod<unknown, unknown>
  const guarded: UnaryMethod<unknown, unknown> = {
    ...unguarded,
    handle: (_request, call, bytes) => {
      const kept = bytes.slice()
      authorizeV2Data(context, call, (check) => {
        const rejection = check()
        if (rejection !== undefined) call.fail(failureOf(rejection))
        else if (!call.isCancelled) unguarded.handle(unguarded.request.decode(kept), call, kept)
      })
    },
  }
  return guarded as RpcMethod
}

/**
 * Identifies a v2 user by the Basic credentials in the token of a call, or else by its certificate.
 * Passes the check for the rest of the call to `done`, synchronously unless a password is verified.
 */
export function authorizeV2Data(
  { access, isStarting, logins, member, passwords }: ServiceContext,
  call: CallContext,
  done: (check: PermissionCheck) => void,
): void {
  const isProtected = (): boolean =>
    !member.auth.isEnabled &&
    member.state.v2.peek(AUTH_ENABLED_PATH)?.trim() === 'true' &&
    isStarting?.() !== true
  const anonymous: PermissionCheck = () => (isProtected() ? 'V2_ROOT_NEEDED' : undefined)
  if (!isProtected()) {
    done(anonymous)
    return
  }
  const credentials = parseBasicAuth(tokenOf(call) ?? '')
  const certified = access.authenticate(call)
  const name = credentials?.user ?? (typeof certified === 'string' ? '' : certified.username)
  const path = v2UserPath(name)
  if (path === undefined) {
    done(anonymous)
    return
  }
  const stored = member.state.v2.peek(path)
  const user = stored === undefined ? undefined : parseStoredUser(stored)
  const isRoot = user !== undefined && withRootRole(user).roles?.includes(ROOT_ROLE_NAME) === true
  // Any change of the user ends the call.
  const asUser: PermissionCheck = () =>
    isRoot && member.state.v2.peek(path) === stored ? undefined : anonymous()
  if (credentials === undefined) {
    done(asUser)
    return
  }
  // The path keeps the user apart from a v3 user with the same name.
  const account = () => ({ passwordHash: user?.password })
  const login = { name: path, password: credentials.password, account }
  verifyPassword({ logins, passwords }, login, call, (refusal) => {
    if (refusal === undefined) done(asUser)
    else done(refusal === 'AUTH_FAILED' ? anonymous : () => refusal)
  })
}
