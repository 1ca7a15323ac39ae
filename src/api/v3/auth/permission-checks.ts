/** Permission checks that handlers make while they serve a call. */

import { isCallerGone } from '../../../base/caller-gone.js'
import type { Sequence } from '../../../base/collections/sequence.js'
import type { ErrorCode } from '../../../base/errors.js'
import { ANONYMOUS, type Caller, type GuardedRequest } from '../../../core/auth/authorize.js'
import type { CallContext, UnaryCall } from '../../../ports/rpc.js'
import { type OperationRequest, openOperation } from '../../../wire/raft-envelope.js'
import { failureWithoutEffect } from '../failures.js'
import { failureOf, type ServiceContext } from '../method.js'
import type { ProposalOutcome } from '../served-member.js'

type Context = Pick<ServiceContext, 'access' | 'member'>
type Call = CallContext & Pick<UnaryCall<unknown>, 'fail'>

/**
 * Checks a request against the current auth state; returns the error, or `undefined`. Call it after
 * any wait, because permissions may have changed in the meantime.
 */
export function checkPermission(
  { access, member }: Context,
  call: CallContext,
  requested: GuardedRequest,
): ErrorCode | undefined {
  if (!member.auth.isEnabled) return undefined
  const caller = access.authenticate(call)
  return typeof caller === 'string' ? caller : member.authorize(caller, requested)
}

/** The fair-queuing key of a call: its user, or its connection if it has no user. */
export function clientOf({ access, member }: Context, call: CallContext): string {
  const caller = member.auth.isEnabled ? access.authenticate(call) : ANONYMOUS
  return (typeof caller === 'string' ? '' : caller.username) || call.remoteAddress
}

/**
 * Records the auth revision. A response that was built over several event-loop iterations must not
 * be sent if permissions changed in the meantime.
 */
export function permissionSnapshot(member: Pick<ServiceContext['member'], 'auth'>): {
  haveChanged(): boolean
} {
  const { isEnabled, revision } = member.auth
  return { haveChanged: () => isEnabled && member.auth.revision !== revision }
}

/**
 * Checks that the caller may read these keys (latin1). The keys of a lease may have changed since
 * the check before the handler.
 */
export function checkKeysReadable(
  { access, member }: Context,
  call: CallContext,
  keys: Sequence<string>,
): ErrorCode | undefined {
  const { auth } = member
  if (!auth.isEnabled || keys.length === 0) return undefined
  const caller = access.authenticate(call)
  if (typeof caller === 'string') return caller
  const { username } = caller
  if (auth.isAdmin(username)) return undefined
  for (const key of keys) if (!auth.mayTouchKey(username, key, 'read')) return 'PERMISSION_DENIED'
  return undefined
}

/** A write that a call wants to propose. */
export interface RequestedWrite {
  readonly requested: OperationRequest
  /** The encoded request: a view that may become invalid when the handler returns. */
  readonly encoded: Uint8Array
  readonly caller: Caller
}

/** Whether the current auth state allows the write. */
export const isAllowed = ({ member }: Context, { requested, caller }: RequestedWrite): boolean =>
  !member.auth.isEnabled || member.authorize(caller, requested) === undefined

/**
 * Runs `proceed` if the write is allowed, and fails the call otherwise. A permission just granted
 * through another member may not be applied here yet, so a denied request is checked again once
 * this member has caught up. A call that is cancelled in the meantime is dropped.
 */
export function whenAllowed(
  context: Context,
  call: Call,
  change: RequestedWrite,
  proceed: (caller: Caller, encoded: Uint8Array) => void,
): void {
  const { member } = context
  const { requested, encoded, caller } = change
  if (isAllowed(context, change)) {
    proceed(caller, encoded)
    return
  }
  const { operation } = requested
  const kept = encoded.slice()
  const checkAgain = (failure: ErrorCode | undefined): void => {
    if (isCallerGone(call)) {
      call.fail(failureOf('CANCELED'))
      return
    }
    const now = failure ?? context.access.authenticate(call)
    if (typeof now === 'string') {
      call.fail(failureWithoutEffect(call, now))
      return
    }
    const refusal = member.authorize(now, openOperation(operation, kept))
    if (refusal === undefined) proceed(now, kept)
    else call.fail(failureOf(refusal))
  }
  member.linearize(checkAgain, undefined, kept.length)
}

/** Proposes a write if the caller is allowed to make it. */
export function proposeAllowed(
  context: Context,
  call: Call,
  change: RequestedWrite,
  done: (outcome: ProposalOutcome) => void,
): void {
  const { operation } = change.requested
  whenAllowed(context, call, change, (caller, encoded) =>
    context.member.propose(operation, encoded, done, caller, call),
  )
}
