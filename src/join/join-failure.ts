/** Classifies join errors as transient, or as requiring action by the operator. */
import { errors } from '../base/errors.js'
import type { ClientError } from '../client/client-error.js'

/** `wait`: a retry may succeed. `refuse`: it will not. */
export class JoinFailure extends Error {
  override readonly name = 'JoinFailure'
  readonly kind: 'wait' | 'refuse'

  constructor(kind: 'wait' | 'refuse', message: string, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause })
    this.kind = kind
  }
}

/** The kind of credentials with which the member joins. */
export type CredentialKind = 'none' | 'invite' | 'user'

const textsOf = (...codes: readonly (keyof typeof errors)[]): ReadonlySet<string> =>
  new Set(codes.map((code) => errors[code].message))

const UNAUTHORIZED = textsOf('USER_EMPTY', 'PERMISSION_DENIED', 'INVALID_AUTH_TOKEN')
const WRONG_LOGIN = textsOf('AUTH_FAILED', 'USER_NOT_FOUND')
const PERMANENT = textsOf('BAD_MEMBER_URLS')

const CREDENTIAL_OPTIONS =
  '--join-token with a token of `etcdctl member invite`, --join-user with a user of the role ' +
  'root, or a client certificate whose common name is such a user'

const UNAUTHORIZED_MESSAGES: Readonly<Record<CredentialKind, string>> = {
  none: `authentication is enabled, so joining needs credentials. Give ${CREDENTIAL_OPTIONS}`,
  invite:
    'the members in --join do not accept the invite: it is for another member, has already ' +
    'replaced one, or they run the etcd written in Go, which knows no invites. Name a member of ' +
    'this project in --join, or give --join-user with a user of the role root',
  user: 'the user of --join-user may not change the cluster: it needs the role root',
}

const WRONG_LOGIN_MESSAGES: Readonly<Record<CredentialKind, string>> = {
  none: 'the cluster does not know this member',
  invite:
    'the cluster does not know the invite of --join-token: it was used, was revoked, or ' +
    'belongs to another cluster. Create a new one with `etcdctl member invite`',
  user: 'the cluster does not know the user of --join-user, or the password is wrong',
}

const V2_ROOT =
  'v2 authentication is enabled, so joining needs --join-user and --join-password of a v2 user ' +
  'with the role root'

/** The message of the failure when the cluster admits no further learner. */
export const LEARNER_LIMIT = '--max-learners is reached'

/** Transient errors, reworded to say what the member is waiting for. */
const TRANSIENT: ReadonlyMap<string, string> = new Map([
  [errors.TOO_MANY_LEARNERS.message, LEARNER_LIMIT],
  [
    errors.UNHEALTHY_CLUSTER.message,
    'the cluster is settling: not all voters have been connected for long enough',
  ],
  [errors.NOT_ENOUGH_STARTED_MEMBERS.message, 'a member that was added before has not started yet'],
  [errors.NO_LEADER.message, 'the cluster is electing a leader'],
  [errors.LEADER_CHANGED.message, 'the cluster has just elected another leader'],
  [errors.PEER_URL_EXISTS.message, 'the member list changed meanwhile'],
  [errors.MEMBER_EXISTS.message, 'the member list changed meanwhile'],
  [errors.MEMBER_NOT_FOUND.message, 'the member list changed meanwhile'],
  [errors.LEARNER_RPC_NOT_SUPPORTED.message, 'only learners were reached'],
])

/** Converts the error of a call to a JoinFailure. */
export function failureOfCall(error: ClientError, credentialKind: CredentialKind): JoinFailure {
  const { message } = error
  if (UNAUTHORIZED.has(message))
    return new JoinFailure('refuse', UNAUTHORIZED_MESSAGES[credentialKind], error)
  if (WRONG_LOGIN.has(message))
    return new JoinFailure('refuse', WRONG_LOGIN_MESSAGES[credentialKind], error)
  if (message === errors.V2_ROOT_NEEDED.message) return new JoinFailure('refuse', V2_ROOT, error)
  if (PERMANENT.has(message)) return new JoinFailure('refuse', message, error)
  // This prefix, which follows Go's client, obscures why the connection failed.
  const reason = message.replace(/^latest balancer error: /, '')
  return new JoinFailure('wait', TRANSIENT.get(message) ?? reason, error)
}
