import { type ByteString, fromBase64 } from '../../src/base/bytes/byte-string.js'
import { type Tenant, tenantNameOf, tenantRole } from '../../src/core/auth/tenant-role.js'
import type { Calls } from './lost-response.js'
import type { MemberClient } from './member-client.js'
import type { Permission } from './messages.js'
import { readTenant } from './tenant-store.js'

/** Limited because each user and role takes a separate request. */
const SHOWN_NAMES = 200

export interface RolePermission {
  readonly type: 'read' | 'write' | 'read and write'
  readonly key: ByteString
  readonly end: ByteString
}

export interface UserEntry {
  readonly name: string
  readonly roles: readonly string[]
}

export interface RoleEntry {
  readonly name: string
  readonly permissions: readonly RolePermission[]
}

export const PERMISSION_TYPES = {
  READ: 'read',
  WRITE: 'write',
  READWRITE: 'read and write',
} as const

export async function readUser(calls: Calls, name: string): Promise<UserEntry> {
  const { roles = [] } = await calls.call<{ roles?: string[] }>('auth/user/get', { name })
  return { name, roles }
}

export async function readRole(calls: Calls, name: string): Promise<RoleEntry> {
  const { perm = [] } = await calls.call<{ perm?: Permission[] }>('auth/role/get', { role: name })
  const permissions = perm.map(({ permType = 'READ', key, range_end }) => ({
    type: PERMISSION_TYPES[permType],
    key: fromBase64(key),
    end: fromBase64(range_end),
  }))
  return { name, permissions }
}

export const readAuthStatus = (calls: Calls) =>
  calls.call<{ enabled?: boolean; authRevision?: string }>('auth/status')

export interface AuthState {
  readonly isEnabled: boolean
  readonly hasRootUser: boolean
  readonly users: readonly UserEntry[]
  /** Excludes the roles that store tenants. */
  readonly roles: readonly RoleEntry[]
  readonly tenants: readonly Tenant[]
  /** The number of users, roles and tenants that were not loaded. */
  readonly unread: number
}

/** The users, roles and tenants whose name contains `search`, in any case. Needs the root role. */
export async function readAuth(calls: Calls, search: string): Promise<AuthState> {
  const matches = (name: string): boolean => name.toLowerCase().includes(search.toLowerCase())
  const { enabled = false } = await readAuthStatus(calls)
  const { users: userNames = [] } = await calls.call<{ users?: string[] }>('auth/user/list')
  const { roles: all = [] } = await calls.call<{ roles?: string[] }>('auth/role/list')
  const users = userNames.filter(matches)
  const names = all.filter(matches).flatMap((role) => tenantNameOf(role) ?? [])
  const found = await Promise.all(
    names.slice(0, SHOWN_NAMES).map((name) => readTenant(calls, name)),
  )
  // A role that only has a tenant's name, without tenant settings, is an ordinary role.
  const tenantRoles = new Set(
    names.filter((_, at) => at >= SHOWN_NAMES || found[at] !== undefined).map(tenantRole),
  )
  const roles = all.filter((role) => matches(role) && !tenantRoles.has(role))
  const unread = [users, roles, names].reduce(
    (sum, { length }) => sum + Math.max(0, length - SHOWN_NAMES),
    0,
  )
  return {
    isEnabled: enabled,
    hasRootUser: userNames.includes('root'),
    users: await Promise.all(users.slice(0, SHOWN_NAMES).map((name) => readUser(calls, name))),
    roles: await Promise.all(roles.slice(0, SHOWN_NAMES).map((name) => readRole(calls, name))),
    tenants: found.filter((tenant) => tenant !== undefined),
    unread,
  }
}

/** The permissions of all of a user's roles. */
export async function readOwnPermissions(
  calls: MemberClient,
  name: string,
): Promise<readonly RolePermission[]> {
  const { roles } = await readUser(calls, name)
  const entries = await Promise.all(roles.map((role) => readRole(calls, role)))
  return entries.flatMap(({ permissions }) => permissions)
}
