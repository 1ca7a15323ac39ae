import { type AuthRequest, applyAuthRequest } from '../../../core/apply/auth-request.js'
import type { RpcMethod } from '../../../ports/rpc.js'
import type { Codec } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { failureWithoutEffect } from '../failures.js'
import { failureOf, replyWithOutcome, type ServiceContext, unary } from '../method.js'
import { authenticateMethod } from './authenticate.js'
import { passwordMethods } from './password-methods.js'
import { checkPermission, proposeAllowed } from './permission-checks.js'

type Codecs<Request, Response> = readonly [Codec<Request, unknown>, Codec<unknown, Response>]

const pathOf = (name: string): string => `/etcdserverpb.Auth/${name}`

/** Pairs a decoded request with its operation. The codec guarantees the type. */
const authRequestOf = (operation: AuthRequest['operation'], request: unknown): AuthRequest =>
  ({ operation, request }) as AuthRequest

/** A method that changes users or roles: its request is proposed unchanged. */
function writeMethod<Request, Response extends object>(
  context: ServiceContext,
  name: string,
  [request, response]: Codecs<Request, Response>,
  operation: AuthRequest['operation'],
): RpcMethod {
  return unary(context, pathOf(name), { request, response }, (message, call, encoded, caller) => {
    const requested = authRequestOf(operation, message)
    // etcd members would store the permission, and their auth revision would then differ from ours.
    const hasUnknownType =
      requested.operation === 'authRoleGrantPermission' &&
      requested.request.perm?.permType === 'UNKNOWN'
    if (hasUnknownType) call.fail(failureOf('INVALID_AUTH_MANAGEMENT'))
    else
      proposeAllowed(context, call, { requested, encoded, caller }, replyWithOutcome(context, call))
  })
}

/** A read-only method: a linearizable read of the auth state, without a Raft entry. */
function readMethod<Request, Response extends object>(
  context: ServiceContext,
  name: string,
  [request, response]: Codecs<Request, Response>,
  operation: 'authStatus' | 'authUserGet' | 'authUserList' | 'authRoleGet' | 'authRoleList',
): RpcMethod {
  const { member } = context
  return unary(context, pathOf(name), { request, response }, (message, call) => {
    const requested = authRequestOf(operation, message)
    member.linearize((failure) => {
      const refusal = failure ?? checkPermission(context, call, requested)
      const result = refusal ?? applyAuthRequest(member.auth, requested, () => 0)
      if (typeof result === 'string') call.fail(failureWithoutEffect(call, result))
      else {
        const header = member.header(member.currentRevision)
        call.reply({ ...result, header } as unknown as Response)
      }
    })
  })
}

/** The Auth service. As in etcd, every response needs a quorum. */
export function authMethods(context: ServiceContext): RpcMethod[] {
  return [
    authenticateMethod(context),
    writeMethod(
      context,
      'AuthEnable',
      [rpc.AuthEnableRequest, rpc.AuthEnableResponse],
      'authEnable',
    ),
    writeMethod(
      context,
      'AuthDisable',
      [rpc.AuthDisableRequest, rpc.AuthDisableResponse],
      'authDisable',
    ),
    readMethod(
      context,
      'AuthStatus',
      [rpc.AuthStatusRequest, rpc.AuthStatusResponse],
      'authStatus',
    ),
    ...passwordMethods(context),
    readMethod(
      context,
      'UserGet',
      [rpc.AuthUserGetRequest, rpc.AuthUserGetResponse],
      'authUserGet',
    ),
    readMethod(
      context,
      'UserList',
      [rpc.AuthUserListRequest, rpc.AuthUserListResponse],
      'authUserList',
    ),
    writeMethod(
      context,
      'UserDelete',
      [rpc.AuthUserDeleteRequest, rpc.AuthUserDeleteResponse],
      'authUserDelete',
    ),
    writeMethod(
      context,
      'UserGrantRole',
      [rpc.AuthUserGrantRoleRequest, rpc.AuthUserGrantRoleResponse],
      'authUserGrantRole',
    ),
    writeMethod(
      context,
      'UserRevokeRole',
      [rpc.AuthUserRevokeRoleRequest, rpc.AuthUserRevokeRoleResponse],
      'authUserRevokeRole',
    ),
    writeMethod(
      context,
      'RoleAdd',
      [rpc.AuthRoleAddRequest, rpc.AuthRoleAddResponse],
      'authRoleAdd',
    ),
    readMethod(
      context,
      'RoleGet',
      [rpc.AuthRoleGetRequest, rpc.AuthRoleGetResponse],
      'authRoleGet',
    ),
    readMethod(
      context,
      'RoleList',
      [rpc.AuthRoleListRequest, rpc.AuthRoleListResponse],
      'authRoleList',
    ),
    writeMethod(
      context,
      'RoleDelete',
      [rpc.AuthRoleDeleteRequest, rpc.AuthRoleDeleteResponse],
      'authRoleDelete',
    ),
    writeMethod(
      context,
      'RoleGrantPermission',
      [rpc.AuthRoleGrantPermissionRequest, rpc.AuthRoleGrantPermissionResponse],
      'authRoleGrantPermission',
    ),
    writeMethod(
      context,
      'RoleRevokePermission',
      [rpc.AuthRoleRevokePermissionRequest, rpc.AuthRoleRevokePermissionResponse],
      'authRoleRevokePermission',
    ),
  ]
}
