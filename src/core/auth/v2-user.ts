/** Users of the v2 API: a password's hash and the names of roles. */
import { compareGo, quoteGo } from '../../base/format/go-json.js'
import { createV2AuthError, type V2AuthError } from '../../base/v2/auth-errors.js'
import { encodeStrings, type GoStrings, ROOT_ROLE_NAME, sameStrings } from './v2-role.js'

/** Authentication cannot be enabled without this user, which always has the root role. */
export const ROOT_USER_NAME = 'root'

export interface V2User {
  readonly user: string
  /** In a request the password itself, in the tree its bcrypt hash; empty = not given. */
  readonly password: string
  readonly roles: GoStrings
}

/** A request to create a user, or to change an existing one. */
export interface V2UserRequest extends V2User {
  /** Roles to add. */
  readonly grant: GoStrings
  /** Roles to remove. */
  readonly revoke: GoStrings
}

/** The JSON for the tree and for responses. An empty password is omitted. */
export function encodeUser({ user, password, roles }: V2User): string {
  const fields = [`"user":${quoteGo(user)}`]
  if (password !== '') fields.push(`"password":${quoteGo(password)}`)
  fields.push(`"roles":${encodeStrings(roles)}`)
  return `{${fields.join(',')}}`
}

/** The root user with the root role, whatever it was created with; other users as they are. */
export function withRootRole<User extends V2User>(user: User): User {
  if (user.user !== ROOT_USER_NAME || user.roles?.includes(ROOT_ROLE_NAME) === true) return user
  return { ...user, roles: [...(user.roles ?? []), ROOT_ROLE_NAME] }
}

type UserOutcome =
  | { readonly kind: 'user'; readonly user: V2User }
  | { readonly kind: 'refused'; readonly refusal: V2AuthError }

const refused = (refusal: V2AuthError): UserOutcome => ({ kind: 'refused', refusal })

/**
 * Applies the grants and then the revocations of `change`, sorts the roles, and sets `passwordHash`
 * if given. Fails if the user already has a granted role or lacks a revoked one, or if nothing
 * changes.
 */
export function updateUser(
  user: V2User,
  change: V2UserRequest,
  passwordHash: string | undefined,
): UserOutcome {
  const roles = new Set(user.roles)
  for (const role of change.grant ?? []) {
    if (roles.has(role)) return refused(createV2AuthError('ROLE_GRANTED', role, change.user))
    roles.add(role)
  }
  for (const role of change.revoke ?? []) {
    if (!roles.has(role)) return refused(createV2AuthError('ROLE_NOT_GRANTED', role, change.user))
    roles.delete(role)
  }
  const password = passwordHash ?? user.password
  const updated = { user: user.user, password, roles: [...roles].sort(compareGo) }
  const isSame = password === user.password && sameStrings(user.roles, updated.roles)
  return isSame ? refused(createV2AuthError('USER_NOT_UPDATED')) : { kind: 'user', user: updated }
}
