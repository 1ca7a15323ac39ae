import { bytesFromBase64 } from '../../base/bytes/base64.js'
import { bytesFromText } from '../../base/bytes/byte-text.js'
import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { ErrorCode } from '../../base/errors.js'
import { compareGo } from '../../base/format/go-json.js'
import { invariant } from '../../base/invariant.js'
import type { Permission, User } from '../../wire/mvccpb.js'
import type {
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
} from '../../wire/rpc.js'
import { coverTogether, type KeyInterval } from './key-ranges.js'
import { type AccessType, type AllowedKeys, allowedKeysOf, isRange } from './permissions.js'
import { StoredRole } from './stored-role.js'
import {
  type AuthRow,
  type AuthRows,
  enabledRow,
  nameOf,
  readEnabled,
  readRevision,
  readRole,
  readUser,
  revisionRow,
  type StoredAuth,
  userRow,
} from './v3-auth-rows.js'

/** Authentication cannot be enabled without this user. */
export const ROOT_USER = 'root'
/** The role that may do everything. */
export const ROOT_ROLE = 'root'

/** The read-only view used by token providers and access checks. */
interface AuthView {
  readonly isEnabled: boolean
  /** The auth revision, as etcd counts it. */
  readonly revision: number
  /**
   * Undefined if there is no such user. `passwordHash` is a bcrypt hash, or '' without a password.
   */
  user(name: string): { readonly passwordHash: string; readonly noPassword: boolean } | undefined
  /** Whether the user has the role root. */
  isAdmin(name: string): boolean
}

/** Notified of entries that issue or invalidate tokens. Must be fast and must not throw. */
export interface AuthObserver {
  /** An `Authenticate` entry was applied; the token is as the client gets it, with its index. */
  authenticated(user: string, simpleToken: string): void
  /** The user was deleted or its password changed. As in etcd, its simple tokens become invalid. */
  userChanged(user: string): void
  enabled?(): void
  disabled(): void
}

/**
 * What a stream remembers about its user. Only the auth state that created the handle updates it.
 * The handle does not refer to that state, because a stream can outlive a state that a snapshot has
 * replaced.
 */
export interface AccountHandle {
  passwordHash: string
  isDeleted: boolean
  readonly latest: { readonly revision: number }
}

/** A user with the data derived from its roles. */
interface Account {
  /** Unique to this account: a user that is deleted and created again gets a new handle. */
  readonly handle: AccountHandle
  /** The auth revision since which name and password are unchanged, as far as this member knows. */
  readonly since: number
  readonly user: User
  readonly isAdmin: boolean
}

const NO_PASSWORD = new Uint8Array(0)
/** A check visits up to this many roles in turn. A user with more gets the small ones merged. */
const VISITED_ROLES_MAX = 16
/** A larger role is never merged, because each of its users would hold a copy. */
const MERGED_ROLE_BYTES_MAX = 512

/**
 * Users, roles and permissions of the v3 API. They are the same on all members, since only Raft
 * entries change them. Each operation returns an error code, checked in etcd's order, or undefined
 * on success.
 */
export class V3AuthState implements AuthView {
  readonly #rows: AuthRows
  readonly #accounts = new Map<string, Account>()
  readonly #roles = new Map<string, StoredRole>()
  /** The allowed keys of users with many roles, by name. Computed on first use in each revision. */
  readonly #mergedKeys = new Map<string, readonly AllowedKeys[]>()
  /** The auth revision, shared with all account handles. */
  readonly #latest = { revision: 0 }
  /** The auth revision at which authentication was last disabled, as far as this member knows. */
  #disabledAt = 0
  #isEnabled = false
  #isDiscarded = false
  #revision = 0

  constructor(rows: AuthRows, stored: StoredAuth = { auth: [], authUsers: [], authRoles: [] }) {
    this.#rows = rows
    this.#revision = readRevision(stored.auth)
    this.#latest.revision = this.#revision
    for (const row of stored.authUsers) this.restoreUser(row)
    for (const row of stored.authRoles) this.restoreRole(row)
    this.#isEnabled = readEnabled(stored.auth)
    // Like etcd, start at 1 and store it: etcd members read the revision from a snapshot.
    if (this.#revision === 0) this.#bumpRevision()
    // Revision 0 in a request means that the caller is unauthenticated.
    invariant(this.#revision > 0, 'an auth revision is above 0', () => String(this.#revision))
  }

  /** Adds a row of bucket `authUsers`, before the first change. Throws if the row is corrupt. */
  restoreUser(row: AuthRow): void {
    this.#cacheUser(readUser(row), this.#revision)
  }

  /** Adds a row of bucket `authRoles`, before the first change. Throws if the row is corrupt. */
  restoreRole(row: AuthRow): void {
    const role = readRole(row)
    this.#roles.set(nameOf(role), new StoredRole(role))
  }

  get isEnabled(): boolean {
    return this.#isEnabled
  }

  /** Whether callers must be checked, but cannot be until a snapshot has replaced this state. */
  get isUnavailable(): boolean {
    return this.#isEnabled && this.#isDiscarded
  }

  /** Releases the users and roles of a state that is being replaced. `isEnabled` is unchanged. */
  discard(): void {
    this.#isDiscarded = true
    this.#accounts.clear()
    this.#roles.clear()
    this.#mergedKeys.clear()
  }

  get revision(): number {
    return this.#revision
  }

  user(name: string): { readonly passwordHash: string; readonly noPassword: boolean } | undefined {
    const user = this.#accounts.get(name)?.user
    if (user === undefined) return undefined
    return {
      passwordHash: latin1FromBytes(user.password),
      noPassword: user.options?.noPassword ?? false,
    }
  }

  isAdmin(name: string): boolean {
    return this.#accounts.get(name)?.isAdmin ?? false
  }

  /** The handle of the user's account, for `followAccount`; undefined = there is no such user. */
  accountOf(name: string): AccountHandle | undefined {
    return this.#accounts.get(name)?.handle
  }

  /**
   * This state's handle for an account whose handle `known` may date from before a snapshot;
   * undefined if the user has been deleted since. A snapshot does not record deletions, so a
   * different password hash counts as a deletion, unless too few auth revisions have passed to
   * delete and recreate a user.
   */
  followAccount(name: string, known: AccountHandle): AccountHandle | undefined {
    if (known.isDeleted) return undefined
    const handle = this.accountOf(name)
    const mayBeRecreated = this.#revision - known.latest.revision > 1
    return mayBeRecreated && known.passwordHash !== handle?.passwordHash ? undefined : handle
  }

  /**
   * Whether an authentication at `authRevision` is still valid: since then the user was not
   * deleted, its password did not change, and authentication was not disabled.
   */
  isAuthenticationValid(name: string, authRevision: number): boolean {
    const account = this.#accounts.get(name)
    return account !== undefined && authRevision >= Math.max(account.since, this.#disabledAt)
  }

  /** A user's roles, sorted; undefined if there is no such user. */
  rolesOf(name: string): readonly string[] | undefined {
    return this.#accounts.get(name)?.user.roles
  }

  /** A role's permissions, sorted by key; undefined if there is no such role. */
  permissionsOf(name: string): readonly Permission[] | undefined {
    return this.#roles.get(name)?.permissions
  }

  userNames(): readonly string[] {
    return [...this.#accounts.keys()].sort(compareGo)
  }

  roleNames(): readonly string[] {
    return [...this.#roles.keys()].sort(compareGo)
  }

  /** Whether a non-admin user has this access to a key. */
  mayTouchKey(name: string, key: string, access: AccessType): boolean {
    return this.#allowedKeysOf(name).some((keys) => keys[access].endAfter(key) !== undefined)
  }

  /** Whether a non-admin user has this access to all keys of a range. */
  mayTouchRange(name: string, range: KeyInterval, access: AccessType): boolean {
    const sets = this.#allowedKeysOf(name).map((keys) => keys[access])
    return coverTogether(sets, range)
  }

  enable(): ErrorCode | undefined {
    if (this.#isEnabled) return undefined
    const root = this.#accounts.get(ROOT_USER)
    if (root === undefined) return 'ROOT_USER_NOT_EXIST'
    if (!root.isAdmin) return 'ROOT_ROLE_NOT_EXIST'
    this.#isEnabled = true
    this.#put('auth', enabledRow(true))
    return undefined
  }

  disable(): void {
    if (!this.#isEnabled) return
    this.#isEnabled = false
    this.#put('auth', enabledRow(false))
    this.#bumpRevision()
    this.#disabledAt = this.#revision
  }

  addUser(request: AuthUserAddRequest): ErrorCode | undefined {
    const { name, options = { noPassword: false } } = request
    if (name === '') return 'USER_EMPTY'
    if (this.#accounts.has(name)) return 'USER_EXISTS'
    const password = options.noPassword ? NO_PASSWORD : bytesFromBase64(request.hashedPassword)
    if (password === undefined) return 'NO_PASSWORD_USER'
    this.#putUser({ name: bytesFromText(name), password, roles: [], options }, this.#revision + 1)
    this.#bumpRevision()
    return undefined
  }

  deleteUser(name: string): ErrorCode | undefined {
    if (this.#isEnabled && name === ROOT_USER) return 'INVALID_AUTH_MANAGEMENT'
    const account = this.#accounts.get(name)
    if (account === undefined) return 'USER_NOT_FOUND'
    account.handle.isDeleted = true
    this.#accounts.delete(name)
    this.#rows.deleteAuth('authUsers', account.user.name)
    this.#bumpRevision()
    return undefined
  }

  changePassword(request: AuthUserChangePasswordRequest): ErrorCode | undefined {
    const user = this.#accounts.get(request.name)?.user
    if (user === undefined) return 'USER_NOT_FOUND'
    const hasNone = user.options?.noPassword === true
    const password = hasNone ? NO_PASSWORD : bytesFromBase64(request.hashedPassword)
    if (password === undefined) return 'NO_PASSWORD_USER'
    this.#putUser({ ...user, password }, this.#revision + 1)
    this.#bumpRevision()
    return undefined
  }

  /** Granting a role that the user already has changes nothing. */
  grantRole(name: string, role: string): ErrorCode | undefined {
    const user = this.#accounts.get(name)?.user
    if (user === undefined) return 'USER_NOT_FOUND'
    if (role !== ROOT_ROLE && !this.#roles.has(role)) return 'ROLE_NOT_FOUND'
    if (user.roles.includes(role)) return undefined
    this.#putUser({ ...user, roles: [...user.roles, role].sort(compareGo) })
    this.#bumpRevision()
    return undefined
  }

  revokeRole(name: string, role: string): ErrorCode | undefined {
    if (this.#isEnabled && name === ROOT_USER && role === ROOT_ROLE)
      return 'INVALID_AUTH_MANAGEMENT'
    const user = this.#accounts.get(name)?.user
    if (user === undefined) return 'USER_NOT_FOUND'
    if (!user.roles.includes(role)) return 'ROLE_NOT_GRANTED'
    this.#putUser(withoutRole(user, role))
    this.#bumpRevision()
    return undefined
  }

  addRole(name: string): ErrorCode | undefined {
    if (name === '') return 'ROLE_EMPTY'
    if (this.#roles.has(name)) return 'ROLE_EXISTS'
    const role = new StoredRole({ name: bytesFromText(name), keyPermission: [] })
    this.#roles.set(name, role)
    this.#putRole(role)
    this.#bumpRevision()
    return undefined
  }

  deleteRole(name: string): ErrorCode | undefined {
    if (this.#isEnabled && name === ROOT_ROLE) return 'INVALID_AUTH_MANAGEMENT'
    const role = this.#roles.get(name)
    if (role === undefined) return 'ROLE_NOT_FOUND'
    this.#roles.delete(name)
    this.#rows.deleteAuth('authRoles', role.name)
    for (const { user } of [...this.#accounts.values()])
      if (user.roles.includes(name)) this.#putUser(withoutRole(user, name))
    invariant(
      [...this.#accounts.values()].every(({ user }) => !user.roles.includes(name)),
      'no user keeps a deleted role',
      () => name,
    )
    this.#bumpRevision()
    return undefined
  }

  grantPermission({ name, perm }: AuthRoleGrantPermissionRequest): ErrorCode | undefined {
    if (perm === undefined) return 'PERMISSION_NOT_GIVEN'
    if (!isRange(perm) || perm.permType === 'UNKNOWN') return 'INVALID_AUTH_MANAGEMENT'
    const role = this.#roles.get(name)
    if (role === undefined) return 'ROLE_NOT_FOUND'
    // Copy the bytes. They are views of a Raft entry, and would keep it in memory.
    const kept = { ...perm, key: perm.key.slice(), rangeEnd: perm.rangeEnd.slice() }
    role.grant(kept)
    this.#putRole(role)
    this.#bumpRevision()
    return undefined
  }

  revokePermission(request: AuthRoleRevokePermissionRequest): ErrorCode | undefined {
    const role = this.#roles.get(request.role)
    if (role === undefined) return 'ROLE_NOT_FOUND'
    if (!role.revoke(request)) return 'PERMISSION_NOT_GRANTED'
    this.#putRole(role)
    this.#bumpRevision()
    return undefined
  }

  /** The sets that together hold the keys that a user may access. */
  #allowedKeysOf(name: string): readonly AllowedKeys[] {
    const known = this.#mergedKeys.get(name)
    if (known !== undefined) return known
    const roles = (this.rolesOf(name) ?? [])
      .map((role) => this.#roles.get(role))
      .filter((role) => role !== undefined)
    if (roles.length <= VISITED_ROLES_MAX) return roles.map((role) => role.allowedKeys)
    const isSmall = (role: StoredRole): boolean => role.row.length <= MERGED_ROLE_BYTES_MAX
    const merged = [
      allowedKeysOf(roles.filter(isSmall).flatMap((role) => role.permissions)),
      ...roles.filter((role) => !isSmall(role)).map((role) => role.allowedKeys),
    ]
    this.#mergedKeys.set(name, merged)
    return merged
  }

  #cacheUser(user: User, since?: number): void {
    invariant(
      since === undefined || since <= this.#revision + 1,
      'the revision of a password is not in the future',
      () => `${nameOf(user)}: ${since} at ${this.#revision}`,
    )
    const isAdmin = user.roles.includes(ROOT_ROLE)
    const name = nameOf(user)
    const before = this.#accounts.get(name)
    const handle = before?.handle ?? { passwordHash: '', isDeleted: false, latest: this.#latest }
    handle.passwordHash = latin1FromBytes(user.password)
    this.#accounts.set(name, {
      handle,
      since: since ?? before?.since ?? 0,
      user,
      isAdmin,
    })
  }

  /** Pass `since` when the name or password is new. */
  #putUser(user: User, since?: number): void {
    this.#cacheUser(user, since)
    this.#put('authUsers', userRow(user))
  }

  #putRole({ name, row }: StoredRole): void {
    this.#rows.putAuth('authRoles', name, row)
  }

  #put(bucket: 'auth' | 'authUsers', { key, value }: AuthRow): void {
    this.#rows.putAuth(bucket, key, value)
  }

  #bumpRevision(): void {
    this.#mergedKeys.clear()
    this.#latest.revision = ++this.#revision
    this.#put('auth', revisionRow(this.#revision))
  }
}

const withoutRole = (user: User, role: string): User => ({
  ...user,
  roles: user.roles.filter((held) => held !== role),
})
