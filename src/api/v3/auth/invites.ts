/**
 * An invite from `etcdctl member invite` permits adding one member, and removing the lost member
 * that it replaces. The user that represents the invite is deleted through Raft before the member
 * is added, so that concurrent calls to two members cannot both use it.
 */
import type { ErrorCode } from '../../../base/errors.js'
import { idToHex, type MemberId } from '../../../base/ids.js'
import type { Caller } from '../../../core/auth/authorize.js'
import { type Invite, inviteOf, isExpired, removalUserPrefix } from '../../../core/auth/invite.js'
import type { ClusterMember } from '../../../core/membership/cluster-member.js'
import { takesV3Entries } from '../../../core/membership/cluster-version.js'
import { hasVoterVacancy } from '../../../core/membership/reconfiguration.js'
import type { CallOrigin } from '../../../ports/rpc.js'
import { AuthUserAddRequest, AuthUserDeleteRequest } from '../../../wire/rpc.js'
import type { MembershipOutcome, ProposalOutcome, ServedMember } from '../served-member.js'
import type { ServiceContext } from '../service-context.js'

/** The methods that a joining member calls. */
const INVITED_METHODS: ReadonlySet<string> = new Set([
  '/etcdserverpb.Auth/Authenticate',
  '/etcdserverpb.Cluster/MemberAdd',
  '/etcdserverpb.Cluster/MemberRemove',
  '/etcdserverpb.Cluster/MemberList',
  '/etcdserverpb.Maintenance/Status',
])

type Guarded = Pick<ServedMember, 'auth'>

/** The caller's invite; `undefined` if the caller is not an invited member. */
export function inviteOfCaller({ auth }: Guarded, { username }: Caller): Invite | undefined {
  const invite = inviteOf(username)
  // A certificate can carry any name, so the invite's user must exist.
  return invite === undefined || auth.user(username) === undefined ? undefined : invite
}

/** The error if the invite does not permit the call; otherwise `undefined`. */
export const checkInvite = (invite: Invite, path: string): ErrorCode | undefined =>
  INVITED_METHODS.has(path) && !isExpired(invite, Date.now() / 1000)
    ? undefined
    : 'PERMISSION_DENIED'

type Context = Pick<ServiceContext, 'member' | 'log'>

const rootOf = ({ auth }: Guarded): Caller => ({ username: 'root', authRevision: auth.revision })

const usersBelow = ({ auth }: Guarded, prefix: string): readonly string[] =>
  auth.userNames().filter((name) => name.startsWith(prefix))

/**
 * An invite may remove one member of its name, and one unstarted learner, which an interrupted join
 * may have left at the new member's peer URL. Returns the user that records this removal, or the
 * reason why it is not allowed.
 */
function planRemoval(
  member: Pick<ServedMember, 'auth' | 'membership'>,
  caller: Caller,
  id: MemberId,
): Readonly<{ record: string }> | ErrorCode {
  const invite = inviteOfCaller(member, caller)
  if (invite === undefined) return 'USER_NOT_FOUND'
  const target = member.membership.members().find((one) => one.id === id)
  if (target === undefined) return 'MEMBER_NOT_FOUND'
  const isUnstarted = target.name === ''
  if (isUnstarted ? !target.isLearner : target.name !== invite.memberName)
    return 'PERMISSION_DENIED'
  const prefix = `${removalUserPrefix(invite)}${isUnstarted ? 'learner' : 'member'}/`
  const record = `${prefix}${idToHex(id)}`
  const isUsedUp = usersBelow(member, prefix).some((name) => name !== record)
  return isUsedUp ? 'PERMISSION_DENIED' : { record }
}

/**
 * Removes the lost member that the caller's invite replaces. The removal is first recorded through
 * Raft, so that it can be retried at any member but not repeated for another member.
 */
export function removeInvited(
  { member, log }: Context,
  caller: Caller,
  id: MemberId,
  done: (outcome: MembershipOutcome) => void,
  origin?: CallOrigin,
): void {
  /** Continues after an asynchronous step, if the removal is allowed in the state that it left. */
  const ifAllowed =
    (next: (record: string) => void) =>
    (failure: ErrorCode | undefined): void => {
      const plan = failure ?? planRemoval(member, caller, id)
      if (typeof plan === 'string') done({ kind: 'failed', code: plan })
      else next(plan.record)
    }
  const remove = ifAllowed(() => {
    log?.info('a new member removes a lost member with its invite', {
      'removed-member-id': idToHex(id),
    })
    member.members.remove(id, done, origin)
  })
  const record = ifAllowed((name) => {
    const user = AuthUserAddRequest.encode({ name, options: { noPassword: true } })
    const onRecorded = (outcome: ProposalOutcome): void => {
      const isRecorded = member.auth.user(name) !== undefined
      remove(outcome.kind === 'failed' && !isRecorded ? outcome.code : undefined)
    }
    if (member.auth.user(name) !== undefined) remove(undefined)
    else member.propose('authUserAdd', user, onRecorded, rootOf(member), origin)
  })
  member.linearize(ifAllowed(() => member.members.checkLost(id, record)))
}

/** Deletes the records of an invite's removals, once it has admitted its member. */
function deleteRemovalRecords(member: ServedMember, username: string): void {
  const invite = inviteOf(username)
  if (invite === undefined) return
  for (const name of usersBelow(member, removalUserPrefix(invite))) {
    const deletion = AuthUserDeleteRequest.encode({ name })
    member.propose('authUserDelete', deletion, () => undefined, rootOf(member))
  }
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

/**
 * Consumes the caller's invite and adds a learner, or a voter that does not enlarge the quorum.
 * Once the invite is consumed, cancellation has no effect.
 */
export function addInvited(
  { member, log }: Context,
  { username }: Caller,
  added: ClusterMember,
  done: (outcome: MembershipOutcome) => void,
  origin?: CallOrigin,
): void {
  const fail = (code: ErrorCode): void => done({ kind: 'failed', code })
  const isPermitted = added.isLearner || hasVoterVacancy(member.membership.members())
  const refusal = isPermitted ? member.members.refusalToAdd(added) : 'PERMISSION_DENIED'
  const user = member.auth.user(username)
  if (refusal !== undefined || user === undefined) {
    fail(refusal ?? 'USER_NOT_FOUND')
    return
  }
  const restoreInvite = (): void => {
    // etcd 3.4 ignores the hash, and would give the invite an empty password.
    if (!takesV3Entries(member.membership.version)) return
    const hashedPassword = Buffer.from(user.passwordHash).toString('base64')
    const again = AuthUserAddRequest.encode({
      name: username,
      hashedPassword,
      options: { noPassword: false },
    })
    member.propose('authUserAdd', again, () => undefined, rootOf(member))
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
      if (outcome.kind === 'changed') deleteRemovalRecords(member, username)
      done(outcome)
    })
  }
  member.propose('authUserDelete', deletion, onUsed, rootOf(member), origin)
}
