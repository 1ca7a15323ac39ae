import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { ApplyOutcome } from '../../core/apply/outcome.js'
import type { AuthObserver, V3AuthState } from '../../core/auth/v3-auth-state.js'
import type { Log, LogFields } from '../../ports/log.js'
import type { Operation, V3Request } from '../../wire/raft-envelope.js'

/**
 * Reports applied changes to users and roles to the observer, and logs them with etcd's messages.
 */
export class AuthEvents {
  readonly #log: Log
  readonly #observer: AuthObserver | undefined

  constructor(log: Log, observer: AuthObserver | undefined) {
    this.#log = log
    this.#observer = observer
  }

  applied(entry: V3Request, outcome: ApplyOutcome): void {
    if (outcome.kind === 'failed') return
    const [message, fields] = logLineOf(entry) ?? []
    // The bundler inserts the call site before the first argument, so the arguments cannot be
    // spread.
    if (message !== undefined) this.#log.info(message, fields)
    switch (entry.operation) {
      case 'authenticate': {
        const { token } = outcome.response as { readonly token: string }
        if (token !== '') this.#observer?.authenticated(entry.request.name, token)
        return
      }
      case 'authUserDelete':
      case 'authUserChangePassword':
        this.#observer?.userChanged(entry.request.name)
        return
      case 'authEnable':
        this.#observer?.enabled?.()
        return
      case 'authDisable':
        this.#observer?.disabled()
        return
      default:
    }
  }

  /**
   * A snapshot covers entries that were never applied here. If they changed users or roles, they
   * may have invalidated any token, so all tokens are invalidated and clients authenticate again.
   */
  replaced(before: V3AuthState, now: V3AuthState): void {
    if (before.revision !== now.revision || !now.isEnabled) this.#observer?.disabled()
  }
}

const REVOKING_OPERATIONS: ReadonlySet<Operation> = new Set<Operation>([
  'authEnable',
  'authUserDelete',
  'authUserChangePassword',
  'authUserRevokeRole',
  'authRoleDelete',
  // A grant can replace an existing permission with a narrower one.
  'authRoleGrantPermission',
  'authRoleRevokePermission',
])

/** Whether the operation can reduce a user's permissions, or withdraw its credentials. */
export const mayRevokePermissions = (operation: Operation): boolean =>
  REVOKING_OPERATIONS.has(operation)

function logLineOf(entry: V3Request): readonly [string, LogFields] | undefined {
  switch (entry.operation) {
    case 'authEnable':
      return ['enabled authentication', {}]
    case 'authDisable':
      return ['disabled authentication', {}]
    case 'authUserAdd':
      return ['added a user', { 'user-name': entry.request.name }]
    case 'authUserDelete':
      return ['deleted a user', { 'user-name': entry.request.name }]
    case 'authUserChangePassword':
      return ['changed a password of a user', { 'user-name': entry.request.name }]
    case 'authUserGrantRole': {
      const { user, role } = entry.request
      return ['granted a role to a user', { 'user-name': user, 'added-role-name': role }]
    }
    case 'authUserRevokeRole': {
      const { name, role } = entry.request
      return ['revoked a role from a user', { 'user-name': name, 'revoked-role-name': role }]
    }
    case 'authRoleAdd':
      return ['created a role', { 'role-name': entry.request.name }]
    case 'authRoleDelete':
      return ['deleted a role', { 'role-name': entry.request.role }]
    case 'authRoleGrantPermission': {
      const { name, perm } = entry.request
      const fields = { 'user-name': name, 'permission-name': perm?.permType }
      return ['granted/updated a permission to a user', fields]
    }
    case 'authRoleRevokePermission': {
      const { role, key, rangeEnd } = entry.request
      const range = { key: latin1FromBytes(key), 'range-end': latin1FromBytes(rangeEnd) }
      return ['revoked a permission on range', { 'role-name': role, ...range }]
    }
    default:
      return undefined
  }
}
