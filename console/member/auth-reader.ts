import { type ByteString, fromBase64 } from '../data/byte-string.js'
import type { MemberClient } from './member-client.js'
import type { Permission } from './messages.js'

/** Limited because each user and role takes a separate request. */
export const SHOWN_NAMES = 200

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

const TYPES = { READ: 'read', WRITE: 'write', READWRITE: 'read and write' } as const

export async function readUser(calls: MemberClient, name: string): Promise<UserEntry> {
  const { roles = [] } = await calls.call<{ roles?: string[] }>('auth/user/get', { name })
  return { name, roles }
}

export async function readRole(calls: MemberClient, name: string): Promise<RoleEntry> {
  const { perm = [] } = await calls.call<{ perm?: Permission[] }>('auth/role/get', { role: name })
  const rights = perm.map(({ permType = 'READ', key, range_end }) => ({
    type: TYPES[permType],
    key: fromBase64(key),
    end: fromBase64(range_end),
  }))
  return { name, permissions: rights }
}

export interface AuthState {
  readonly isEnabled: boolean
  readonly users: readonly UserEntry[]
  readonly roles: readonly RoleEntry[]
  /** The number of users and roles that were not loaded. */
  readonly unread: number
}

/** All users and roles, which only root may see. */
export async function readAuth(calls: MemberClient): Promise<AuthState> {
  const { enabled = false } = await calls.call<{ enabled?: boolean }>('auth/status')
  const { users = [] } = await calls.call<{ users?: string[] }>('auth/user/list')
  const { roles = [] } = await calls.call<{ roles?: string[] }>('auth/role/list')
  const unread = [users, roles].reduce(
    (sum, { length }) => sum + Math.max(0, length - SHOWN_NAMES),
    0,
  )
  return {
    isEnabled: enabled,
    users: await Promise.all(users.slice(0, SHOWN_NAMES).map((name) => readUser(calls, name))),
    roles: await Promise.all(roles.slice(0, SHOWN_NAMES).map((name) => readRole(calls, name))),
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
  return entries.flatMap(({ permissions: rights }) => rights)
}
