import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { type ErrorCode, errors } from '../../../base/errors.js'
import type { Caller, GuardedRequest } from '../../../core/auth/authorize.js'
import { keyRange } from '../../../core/auth/key-ranges.js'
import type { CallContext, RpcFailure, StreamCall } from '../../../ports/rpc.js'
import type { WatchCreateRequest } from '../../../wire/rpc.js'
import { checkPermission } from '../auth/permission-checks.js'
import { StreamUser } from '../auth/stream-user.js'
import { failureOf, type ServiceContext } from '../method.js'
import type { WatchPermissions } from '../served-member.js'

/** Errors that a watch response reports as such; any other becomes PermissionDenied. */
const STATUS_NAMES: Partial<Record<ErrorCode, string>> = {
  INVALID_AUTH_TOKEN: 'Unauthenticated',
  AUTH_OLD_REVISION: 'InvalidArgument',
  USER_EMPTY: 'InvalidArgument',
}

/** The cancel reason of a watch as etcd writes it: Go's text of a gRPC error. */
function reasonOf(refusal: ErrorCode | undefined): string | undefined {
  if (refusal === undefined) return undefined
  const name = STATUS_NAMES[refusal]
  const { message } = errors[name === undefined ? 'PERMISSION_DENIED' : refusal]
  return `rpc error: code = ${name ?? 'PermissionDenied'} desc = ${message}`
}

const watchOf = (key: string, end: string): GuardedRequest => ({
  operation: 'watch',
  request: { key: bytesFromLatin1(key), rangeEnd: bytesFromLatin1(end) },
})

/**
 * The permission checks for the watches of a call. As in etcd, each new watch authenticates the
 * caller. Later checks use the user and not the token, which may expire during the stream.
 */
export function watchPermissions(
  { access, member }: Pick<ServiceContext, 'access' | 'member'>,
  call: CallContext,
): WatchPermissions & { maybeIdentify(): boolean; isPasswordChanged(): boolean } {
  let user = new StreamUser(member, call, '')
  let hasUncheckedWatches = false
  const remember = (caller: Caller): void => {
    user = new StreamUser(member, call, caller.username)
  }
  return {
    /**
     * Authenticates the caller of watches that were created before authentication was enabled,
     * usually by its certificate. Returns false if there are no such watches.
     */
    maybeIdentify: () => {
      if (!member.auth.isEnabled || !hasUncheckedWatches) return false
      hasUncheckedWatches = false
      const caller = access.authenticate(call)
      if (typeof caller !== 'string') remember(caller)
      return true
    },
    isPasswordChanged: () => user.check() === 'INVALID_AUTH_TOKEN',
    mayWatch: (key, end) => {
      if (!member.auth.isEnabled) {
        hasUncheckedWatches = user.name === ''
        return undefined
      }
      const caller = access.authenticate(call)
      if (typeof caller === 'string') return reasonOf(caller)
      const refusal = member.authorize(caller, watchOf(key, end))
      if (refusal === undefined) remember(caller)
      return reasonOf(refusal)
    },
    // Called for many thousands of watches when a role changes.
    mayGoOn: (key, end) => {
      const { auth } = member
      const refusal = user.check()
      if (refusal !== undefined || !auth.isEnabled) return reasonOf(refusal)
      const isReadable =
        auth.isAdmin(user.name) || auth.mayTouchRange(user.name, keyRange(key, end), 'read')
      return isReadable ? undefined : reasonOf('PERMISSION_DENIED')
    },
  }
}

/**
 * Checks whether a watch would be rejected, without creating it. Like the watch itself, it waits
 * for a token that this member has not applied yet.
 */
export function checkWatchPermission(
  context: Pick<ServiceContext, 'access' | 'member'>,
  call: StreamCall<unknown>,
  { key, rangeEnd }: Pick<WatchCreateRequest, 'key' | 'rangeEnd'>,
  done: (refusal: RpcFailure | undefined) => void,
): void {
  const request = { key: key.slice(), rangeEnd: rangeEnd.slice() }
  const check = (failure: ErrorCode | undefined): void => {
    const refusal = failure ?? checkPermission(context, call, { operation: 'watch', request })
    done(refusal && failureOf(refusal))
  }
  if (context.access.isTokenAhead(call)) context.member.linearize(check)
  else check(undefined)
}
