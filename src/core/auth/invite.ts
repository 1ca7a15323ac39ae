/**
 * An invite admits one new member to a cluster with authentication. It is stored as a user without
 * roles, whose name encodes the invite. As a result every member has it, including etcd members,
 * only the hash of its password is stored, and only root can create one.
 */
import { base64FromBytes, bytesFromBase64 } from '../../base/bytes/base64.js'

export interface Invite {
  /** Unique among invites; letters and digits. */
  readonly id: string
  /** Unix time at which it expires. */
  readonly expiresAtSeconds: number
  /** The only member that it is for; '' = any. */
  readonly memberName: string
}

const INVITE_USER = /^member-invite\/([0-9a-z]+)\/(\d{1,12})\/(.*)$/s

/** The name of the user that represents an invite. */
export const inviteUser = ({ id, expiresAtSeconds, memberName }: Invite): string =>
  `member-invite/${id}/${expiresAtSeconds}/${memberName}`

/** The invite that a user represents; undefined for an ordinary user. */
export function inviteOf(username: string): Invite | undefined {
  // This runs for every authenticated request.
  if (!username.startsWith('member-invite/')) return undefined
  const [, id, seconds, memberName] = INVITE_USER.exec(username) ?? []
  if (id === undefined || memberName === undefined) return undefined
  return { id, expiresAtSeconds: Number(seconds), memberName }
}

const REMOVAL_USER = /^member-invite-removal\/[0-9a-z]+\/(\d{1,12})\//

/**
 * The name prefix of the users that record which members an invite has removed. These users have
 * neither a password nor roles.
 */
export const removalUserPrefix = ({ id, expiresAtSeconds }: Invite): string =>
  `member-invite-removal/${id}/${expiresAtSeconds}/`

/** Whether a user represents an expired invite, or records a removal by one. */
export function isOfExpiredInvite(username: string, unixSeconds: number): boolean {
  const seconds = inviteOf(username)?.expiresAtSeconds ?? REMOVAL_USER.exec(username)?.[1]
  return seconds !== undefined && unixSeconds >= Number(seconds)
}

export const isExpired = ({ expiresAtSeconds }: Invite, unixSeconds: number): boolean =>
  unixSeconds >= expiresAtSeconds

/** The credentials that an invite token contains. */
interface InviteLogin {
  readonly user: string
  readonly password: string
}

/** The token that an operator passes on: one word without shell metacharacters. */
export function inviteToken({ user, password }: InviteLogin): string {
  const encoded = base64FromBytes(new TextEncoder().encode(`${password}:${user}`))
  return encoded.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
}

/** Decodes a token. Returns undefined if it is invalid. */
export function readInviteToken(token: string): InviteLogin | undefined {
  const given = token.trim().replaceAll('-', '+').replaceAll('_', '/')
  const bytes = bytesFromBase64(given.padEnd(Math.ceil(given.length / 4) * 4, '='))
  if (bytes === undefined) return undefined
  const text = new TextDecoder().decode(bytes)
  const colon = text.indexOf(':')
  const user = text.slice(colon + 1)
  if (colon < 1 || inviteOf(user) === undefined) return undefined
  return { user, password: text.slice(0, colon) }
}
