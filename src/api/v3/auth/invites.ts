/**
 * An invite from `etcdctl member invite` permits adding one member, and removing the lost member
 * that it replaces. The user that represents the invite is deleted through Raft before the member
 * is added, so that concurrent calls to two members cannot both use it.
 */
import type { ErrorCode } from '../../../base/errors.js'
import { idToHex, type MemberId } from '../../../base/ids.js'
import type { Caller } from '../../../core/auth/authorise.js'
import { type Invite, inviteOf, isExpired } from '../../../core/auth/invite.js'
import type { ClusterMember } from '../../../core/membership/cluster-member.js'
import type { CallOrigin } from '../../../ports/rpc.js'
import { AuthUserAddRequest, AuthUserDeleteRequest } from '../../../wire/rpc.js'
import type { MembershipOutcome, ServedMember } from '../served-member.js'
import type { ServiceContext } from '../service-context.js'

/** The methods that a joining member calls. */
const INVITED_METHODS: ReadonlySet<string> = new Set([
  '/etcdserverpb.Cluster/MemberAdd',
  '/etcdserverpb.Cluster/MemberRemove',
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Status',
])

type Guarded = Pick<ServedMember, 'auth'>

/** The caller's invite; `undefined` if the caller is not an invited member. */
export function inviteOfCaller({ auth }: Guarded, { username }: Caller): Invite | undefined {
  // A certificate can carry any name, so the invite's user must exist.
  return auth.user(username) === undefined ? undefined : inviteOf(username)
}

/** The error if the invite does not permit the call; otherwise `undefined`. */
export const checkInvite = (invite: Invite, path: string): ErrorCode | undefined =>
  INVITED_METHODS.has(path) && !isExpired(invite, Date.now() / 1000)
    ? undefined
    : 'PERMISSION_DENIED'

/** An invite may remove only an unstarted learner, or the lost member that it replaces. */
export function checkInvitedRemoval(
  member: Pick<ServedMember, 'membership' | 'header' | 'leaderId'>,
  invite: Invite,
  id: MemberId,
): ErrorCode | undefined {
  const target = member.membership.members().find((one) => one.id === id)
  if (target === undefined) return undefined
  const isAlive = id === member.header(undefined).memberId || id === member.leaderId
  const isOwn =
    target.name === '' ? target.isLearner : target.name === invite.memberName && !isAlive
  return isOwn ? undefined : 'PERMISSION_DENIED'
}

/** Errors after which the member was certainly not added. */
const NOT_ADDED: readonly ErrorCode[] = [
  'MEMBER_EXISTS',
  'MEMBER_NOT_FOUND',
  'NOT_ENOUGH_STARTED_MEMBERS',
  'PEER_URL_EXISTS',
  'TOO_MANY_LEARNERS',
  'UNHEALTHY_CLUSTER',
]

/** Consumes the caller's invite and adds a learner. Once consumed, cancellation has no effect. */
export function addInvited(
  { member, log }: Pick<ServiceContext, 'member' | 'log'>,
  { username }: Caller,
  added: ClusterMember,
  done: (outcome: MembershipOutcome) => void,
  origin?: CallOrigin,
): void {
  const fail = (code: ErrorCode): void => done({ kind: 'failed', code })
  const refusal = added.isLearner ? member.members.refusalToAdd(added) : 'PERMISSION_DENIED'
  const user = member.auth.user(username)
  if (refusal !== undefined || user === undefined) {
    fail(refusal ?? 'USER_NOT_FOUND')
    return
  }
  const asRoot = (): Caller => ({ username: 'root', authRevision: member.auth.revision })
  const restoreInvite = (): void => {
    const hashedPassword = Buffer.from(user.passwordHash).toString('base64')
    const again = AuthUserAddRequest.encode({
      name: username,
      hashedPassword,
      options: { noPassword: false },
    })
    member.propose('authUserAdd', again, () => undefined, asRoot())
  }
  const deletion = AuthUserDeleteRequest.encode({ name: username })
  const onUsed: Parameters<ServedMember['propose']>[2] = (used) => {
    if (used.kind === 'failed') {
      fail(used.code)
      return
    }
    log?.info('a new member used its invite', { 'added-member-id': idToHex(added.id) })
    member.members.add(added, (outcome) => {
      if (outcome.kind === 'failed' && NOT_ADDED.includes(outcome.code)) restoreInvite()
      done(outcome)
    })
  }
  member.propose('authUserDelete', deletion, onUsed, asRoot(), origin)
}
