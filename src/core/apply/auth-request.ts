import type { ErrorCode } from '../../base/errors.js'
import { exhaustive } from '../../base/invariant.js'
import { Permission } from '../../wire/mvccpb.js'
import type { OperationRequest } from '../../wire/raft-envelope.js'
import { ROOT_ROLE, type V3AuthState } from '../auth/v3-auth-state.js'

/** The permission reported for the root role, whatever was granted to it. */
const EVERYTHING = Permission.create({ permType: 'READWRITE', rangeEnd: Uint8Array.of(0) })

/** Any request about users, roles and authentication. */
export type AuthRequest = Extract<OperationRequest, { readonly operation: `auth${string}` }>

/** An error code, or the response without its header. */
export type AuthResult = ErrorCode | object

/**
 * Applies an auth request. `tokenIndex` returns the suffix of the token for an `Authenticate`:
 * every member waits for that entry before it looks up the token.
 */
export function applyAuthRequest(
  auth: V3AuthState,
  entry: AuthRequest,
  tokenIndex: () => number,
): AuthResult {
  switch (entry.operation) {
    case 'authEnable':
      return auth.enable() ?? {}
    case 'authDisable':
      auth.disable()
      return {}
    case 'authStatus':
      return { enabled: auth.isEnabled, authRevision: auth.revision }
    case 'authenticate': {
      const { name, simpleToken } = entry.request
      if (!auth.isEnabled) return 'AUTH_NOT_ENABLED'
      // The member that received the request has already checked the password.
      if (auth.user(name)?.noPassword !== false) return 'AUTH_FAILED'
      return { token: simpleToken === '' ? '' : `${simpleToken}.${tokenIndex()}` }
    }
    case 'authUserAdd':
      return auth.addUser(entry.request) ?? {}
    case 'authUserDelete':
      return auth.deleteUser(entry.request.name) ?? {}
    case 'authUserChangePassword':
      return auth.changePassword(entry.request) ?? {}
    case 'authUserGrantRole':
      return auth.grantRole(entry.request.user, entry.request.role) ?? {}
    case 'authUserRevokeRole':
      return auth.revokeRole(entry.request.name, entry.request.role) ?? {}
    case 'authUserGet': {
      const roles = auth.rolesOf(entry.request.name)
      return roles === undefined ? 'USER_NOT_FOUND' : { roles }
    }
    case 'authUserList':
      return { users: auth.userNames() }
    case 'authRoleAdd':
      return auth.addRole(entry.request.name) ?? {}
    case 'authRoleDelete':
      return auth.deleteRole(entry.request.role) ?? {}
    case 'authRoleGet': {
      const { role } = entry.request
      const perm = auth.permissionsOf(role)
      if (perm === undefined) return 'ROLE_NOT_FOUND'
      return { perm: role === ROOT_ROLE ? [EVERYTHING] : perm }
    }
    case 'authRoleList':
      return { roles: auth.roleNames() }
    case 'authRoleGrantPermission':
      return auth.grantPermission(entry.request) ?? {}
    case 'authRoleRevokePermission':
      return auth.revokePermission(entry.request) ?? {}
    default:
      return exhaustive(entry)
  }
}
