/**
 * Roles of the v2 API: which keys may be read and written. The tree and responses use the same JSON
 * for a role.
 */
import { compareGo, quoteGo, quoteGoList } from '../../base/format/go-json.js'
import { createV2AuthError, type V2AuthError } from '../../base/v2/auth-errors.js'

/** The role that may do everything; it is not in the tree. */
export const ROOT_ROLE_NAME = 'root'
/** The role of unauthenticated callers. */
export const GUEST_ROLE_NAME = 'guest'

/** A Go slice: `null` prints differently from an empty one, and the two are not equal. */
export type GoStrings = readonly string[] | null

/** Key patterns: an exact key, or a prefix followed by `*`. */
export interface V2Permissions {
  readonly read: GoStrings
  readonly write: GoStrings
}

export interface V2Role {
  readonly role: string
  readonly permissions: V2Permissions
  /** Permissions that a request adds; stored only if given and empty. */
  readonly grant?: V2Permissions | undefined
  /** Permissions that a request removes; stored like `grant`. */
  readonly revoke?: V2Permissions | undefined
}

export const NO_PERMISSIONS: V2Permissions = { read: null, write: null }
const ALL_KEYS: V2Permissions = { read: ['/*'], write: ['/*'] }

export const ROOT_ROLE: V2Role = { role: ROOT_ROLE_NAME, permissions: ALL_KEYS }
/** Enabling authentication creates this role unless it exists. etcd's has all permissions. */
export const DEFAULT_GUEST_ROLE: V2Role = { role: GUEST_ROLE_NAME, permissions: NO_PERMISSIONS }

/** Whether there are no patterns at all. */
export function isEmptyPermissions(permissions: V2Permissions | undefined): boolean {
  return (permissions?.read?.length ?? 0) === 0 && (permissions?.write?.length ?? 0) === 0
}

export const sameStrings = (a: GoStrings, b: GoStrings): boolean =>
  a === null || b === null
    ? a === b
    : a.length === b.length && a.every((text, at) => text === b[at])

const samePermissions = (a: V2Permissions | undefined, b: V2Permissions | undefined): boolean =>
  a === undefined || b === undefined
    ? a === b
    : sameStrings(a.read, b.read) && sameStrings(a.write, b.write)

/** Whether two roles are equal according to Go's reflect.DeepEqual. */
export const sameRole = (a: V2Role, b: V2Role): boolean =>
  a.role === b.role &&
  samePermissions(a.permissions, b.permissions) &&
  samePermissions(a.grant, b.grant) &&
  samePermissions(a.revoke, b.revoke)

export const encodeStrings = (strings: GoStrings): string =>
  strings === null ? 'null' : quoteGoList(strings)

const encodePermissions = ({ read, write }: V2Permissions): string =>
  `{"kv":{"read":${encodeStrings(read)},"write":${encodeStrings(write)}}}`

export function encodeRole({ role, permissions, grant, revoke }: V2Role): string {
  const fields = [`"role":${quoteGo(role)}`, `"permissions":${encodePermissions(permissions)}`]
  if (grant !== undefined) fields.push(`"grant":${encodePermissions(grant)}`)
  if (revoke !== undefined) fields.push(`"revoke":${encodePermissions(revoke)}`)
  return `{${fields.join(',')}}`
}

type RoleOutcome =
  | { readonly kind: 'role'; readonly role: V2Role }
  | { readonly kind: 'refused'; readonly refusal: V2AuthError }

const sorted = (set: ReadonlySet<string>): readonly string[] => [...set].sort(compareGo)

/** Adds patterns. If one is already present, returns that pattern instead. */
function granted(to: GoStrings, more: GoStrings): Set<string> | string {
  const set = new Set(to)
  for (const pattern of more ?? []) {
    if (set.has(pattern)) return pattern
    set.add(pattern)
  }
  return set
}

/** Removes patterns, ignoring those that are not present. */
function revoked(from: GoStrings, less: GoStrings): readonly string[] {
  const removed = new Set(less)
  return sorted(new Set((from ?? []).filter((pattern) => !removed.has(pattern))))
}

/**
 * Applies the grants and then the revocations of `change`, and sorts the result. Fails if the role
 * already has a granted pattern, or if nothing changes.
 */
export function updateRole(role: V2Role, change: V2Role): RoleOutcome {
  let { permissions } = role
  if (change.grant !== undefined) {
    const read = granted(permissions.read, change.grant.read)
    if (typeof read === 'string') {
      return { kind: 'refused', refusal: createV2AuthError('READ_GRANTED', read) }
    }
    const write = granted(permissions.write, change.grant.write)
    if (typeof write === 'string') {
      return { kind: 'refused', refusal: createV2AuthError('WRITE_GRANTED', write) }
    }
    permissions = { read: sorted(read), write: sorted(write) }
  }
  if (change.revoke !== undefined) {
    permissions = {
      read: revoked(permissions.read, change.revoke.read),
      write: revoked(permissions.write, change.revoke.write),
    }
  }
  const updated: V2Role = { role: role.role, permissions }
  if (sameRole(role, updated)) {
    return { kind: 'refused', refusal: createV2AuthError('ROLE_NOT_UPDATED') }
  }
  return { kind: 'role', role: updated }
}

/**
 * Whether `change` only revokes permissions that the guest role lacks. It then succeeds, because
 * scripts that were written for etcd revoke those of a new guest role.
 */
export function revokesNothingFromGuest({ role, permissions }: V2Role, change: V2Role): boolean {
  if (role !== GUEST_ROLE_NAME || !isEmptyPermissions(change.grant)) return false
  return (['read', 'write'] as const).every((kind) => {
    const held = new Set(permissions[kind])
    return !change.revoke?.[kind]?.some((pattern) => held.has(pattern))
  })
}

/** An access to a key. */
export interface KeyAccess {
  /** As in the URL after `/v2/keys`, including any trailing slash. */
  readonly key: string
  readonly isWrite: boolean
  /** The key with everything below it. */
  readonly isRecursive: boolean
}

/** An empty pattern matches nothing. (etcd drops the connection at one.) */
const matches = (pattern: string, { key, isRecursive }: KeyAccess): boolean =>
  pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : !isRecursive && key === pattern

/** Whether a role allows an access. A recursive access needs a pattern that ends in `*`. */
export function allows({ role, permissions }: V2Role, access: KeyAccess): boolean {
  if (role === ROOT_ROLE_NAME) return true
  const patterns = (access.isWrite ? permissions.write : permissions.read) ?? []
  return patterns.some((pattern) => pattern !== '' && matches(pattern, access))
}
