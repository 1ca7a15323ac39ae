/** Rights that can be decided only while a call is handled. */
import { isCallerGone } from '../../base/caller-gone.js'
import type { ErrorCode } from '../../base/errors.js'
import { type Caller, type GuardedRequest, NOBODY } from '../../core/auth/authorise.js'
import type { CallContext, UnaryCall } from '../../ports/rpc.js'
import { type OperationRequest, openOperation } from '../../wire/raft-envelope.js'
import { failureOf, type ServiceContext } from './method.js'
import type { ProposalOutcome } from './served-member.js'

/** Requests of callers without the right that wait for this member to be in step, bytes. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024
/** How many there are now, by member. */
const waitingBytes = new WeakMap<object, number>()

type Context = Pick<ServiceContext, 'access' | 'member'>
type Call = CallContext & Pick<UnaryCall<unknown>, 'fail'>

/**
 * Why the call may not have what it asks for, as things are now; undefined = it may. To be asked
 * after a wait: rights come and go meanwhile.
 */
export function refusalNow(
  { access, member }: Context,
  call: CallContext,
  asked: GuardedRequest,
): ErrorCode | undefined {
  if (!member.auth.isEnabled) return undefined
  const caller = access.authenticate(call)
  return typeof caller === 'string' ? caller : member.authorise(caller, asked)
}

/** Who takes turns with others for a call: its user, and without one its connection. */
export function clientOf({ access, member }: Context, call: CallContext): string {
  const caller = member.auth.isEnabled ? access.authenticate(call) : NOBODY
  return (typeof caller === 'string' ? '' : caller.username) || call.remoteAddress
}

/**
 * The rights of all users as they are now: an answer that took several turns must not be given when
 * they have changed meanwhile.
 */
export function rightsOf(member: Pick<ServiceContext['member'], 'auth'>): {
  haveChanged(): boolean
} {
  const { isEnabled, revision } = member.auth
  return { haveChanged: () => isEnabled && member.auth.revision !== revision }
}

/**
 * Why the call may not see these keys, latin1 strings. What another member answers is newer
 * than what was looked at here before it was asked.
 */
export function refusalOfKeys(
  { access, member }: Context,
  call: CallContext,
  keys: readonly string[],
): ErrorCode | undefined {
  const { auth } = member
  if (!auth.isEnabled || keys.length === 0) return undefined
  const caller = access.authenticate(call)
  if (typeof caller === 'string') return caller
  const { username } = caller
  const isOpen =
    auth.isAdmin(username) || keys.every((key) => auth.mayTouchKey(username, key, 'read'))
  return isOpen ? undefined : 'PERMISSION_DENIED'
}

/** A change that a call wants to put through the log. */
export interface AskedChange {
  readonly asked: OperationRequest
  /** The request as it came; a view that may end with the handler. */
  readonly encoded: Uint8Array
  readonly caller: Caller
}

/** Whether the caller may make the change as things are here now. */
export const isAllowed = ({ member }: Context, { asked, caller }: AskedChange): boolean =>
  !member.auth.isEnabled || member.authorise(caller, asked) === undefined

/**
 * Runs `go` if the caller may make the change, and otherwise fails the call. A right that was
 * granted at another member a moment ago may not have arrived here: who seems to have none is
 * looked at again once this member is in step. A call that is cancelled meanwhile is dropped.
 */
export function whenAllowed(
  context: Context,
  call: Call,
  change: AskedChange,
  go: (caller: Caller, encoded: Uint8Array) => void,
): void {
  const { member } = context
  const { asked, encoded, caller } = change
  if (isAllowed(context, change)) {
    go(caller, encoded)
    return
  }
  const bytes = encoded.length
  const waiting = waitingBytes.get(member) ?? 0
  if (waiting > 0 && waiting + bytes > WAITING_BYTES_MAX) {
    call.fail(failureOf('TOO_MANY_REQUESTS'))
    return
  }
  waitingBytes.set(member, waiting + bytes)
  const { operation } = asked
  let held: Uint8Array | undefined = encoded.slice()
  const release = (): void => {
    if (held !== undefined) waitingBytes.set(member, (waitingBytes.get(member) ?? 0) - bytes)
    held = undefined
  }
  call.onCancel(release)
  member.linearize((failure) => {
    const kept = held
    release()
    if (kept === undefined || isCallerGone(call)) {
      call.fail(failureOf('CANCELED'))
      return
    }
    const now = failure ?? context.access.authenticate(call)
    if (typeof now === 'string') {
      call.fail(failureOf(now))
      return
    }
    const refusal = member.authorise(now, openOperation(operation, kept))
    if (refusal === undefined) go(now, kept)
    else call.fail(failureOf(refusal))
  })
}

/** Proposes what a call asks for, if its caller may do that. */
export function proposeAllowed(
  context: Context,
  call: Call,
  change: AskedChange,
  done: (outcome: ProposalOutcome) => void,
): void {
  const { operation } = change.asked
  whenAllowed(context, call, change, (caller, encoded) =>
    context.member.propose(operation, encoded, done, caller, call),
  )
}
