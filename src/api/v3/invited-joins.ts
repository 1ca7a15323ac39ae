/**
 * What an invite of `etcdctl member invite` opens: one new member, and the removal of the lost one
 * that it replaces. The user that stands for the invite goes before the member comes, by an entry
 * of the log, so that two calls at two members cannot both use it.
 */
import type { ErrorCode } from '../../base/errors.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { Caller } from '../../core/auth/authorise.js'
import { type Invite, inviteOf, isExpired } from '../../core/auth/invite.js'
import type { ClusterMember } from '../../core/membership/cluster-member.js'
import type { CallerPlace } from '../../ports/rpc.js'
import { AuthUserAddRequest, AuthUserDeleteRequest } from '../../wire/rpc.js'
import type { MembershipOutcome, ServedMember } from './served-member.js'
import type { ServiceContext } from './service-context.js'

/** The calls of a member that joins. */
const INVITED: ReadonlySet<string> = new Set([
  '/etcdserverpb.Cluster/MemberAdd',
  '/etcdserverpb.Cluster/MemberRemove',
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Status',
])

type Guarded = Pick<ServedMember, 'auth'>

/** The invite that a caller came with; undefined for every other caller. */
export function inviteOfCaller({ auth }: Guarded, { username }: Caller): Invite | undefined {
  // A certificate may have any name: only the users say which invites there are.
  return auth.user(username) === undefined ? undefined : inviteOf(username)
}

/** Why an invite does not open a call; undefined = it does. */
export const refusalOfInvite = (invite: Invite, path: string): ErrorCode | undefined =>
  INVITED.has(path) && !isExpired(invite, Date.now() / 1000) ? undefined : 'PERMISSION_DENIED'

/** Why an invite does not open the removal of a member: it is for a place that is free or lost. */
export function refusalOfRemoval(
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

/** After these the member was surely not added. */
const NOT_ADDED: readonly ErrorCode[] = [
  'MEMBER_EXISTS',
  'MEMBER_NOT_FOUND',
  'NOT_ENOUGH_STARTED_MEMBERS',
  'PEER_URL_EXISTS',
  'TOO_MANY_LEARNERS',
  'UNHEALTHY_CLUSTER',
]

/** Adds a learner and uses up the caller's invite. From then on a cancellation has no effect. */
export function addInvited(
  { member, log }: Pick<ServiceContext, 'member' | 'log'>,
  { username }: Caller,
  added: ClusterMember,
  done: (outcome: MembershipOutcome) => void,
  place?: CallerPlace,
): void {
  const fail = (code: ErrorCode): void => done({ kind: 'failed', code })
  const refusal = added.isLearner ? member.members.refusalToAdd(added) : 'PERMISSION_DENIED'
  const user = member.auth.user(username)
  if (refusal !== undefined || user === undefined) {
    fail(refusal ?? 'USER_NOT_FOUND')
    return
  }
  const asRoot = (): Caller => ({ username: 'root', authRevision: member.auth.revision })
  const giveBack = (): void => {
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
      if (outcome.kind === 'failed' && NOT_ADDED.includes(outcome.code)) giveBack()
      done(outcome)
    })
  }
  member.propose('authUserDelete', deletion, onUsed, asRoot(), place)
}
