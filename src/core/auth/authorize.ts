/**
 * Authorization by the rules of etcd 3.5. Each request is checked before it is proposed, and again
 * when its entry is applied.
 */

import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { ErrorCode } from '../../base/errors.js'
import type { LeaseId } from '../../base/ids.js'
import { exhaustive } from '../../base/invariant.js'
import type { MaySkip } from '../../base/keys/keys-outside.js'
import type { OperationRequest, V3Request } from '../../wire/raft-envelope.js'
import type { RequestHeader } from '../../wire/raft-request.js'
import type { PutRequest, RequestOp, TxnRequest, WatchCreateRequest } from '../../wire/rpc.js'
import { keyRange } from './key-ranges.js'
import type { AccessType } from './permissions.js'
import type { V3AuthState } from './v3-auth-state.js'

/** The caller's identity, as in an entry's header. Revision 0 = unauthenticated. */
export type Caller = Pick<RequestHeader, 'username' | 'authRevision'>

export const ANONYMOUS: Caller = { username: '', authRevision: 0 }

/** The state that authorization reads. Keys of leases are latin1 strings. */
export interface GuardedState {
  readonly auth: V3AuthState
  readonly lessor: {
    hasKeys(id: LeaseId): boolean
    keysOutside(id: LeaseId, maySkip: MaySkip): Iterable<string>
    readonly attachedKeyCount: number
    attachedKeys(maySkip: MaySkip): Iterable<string>
  }
}

export type GuardedRequest =
  | OperationRequest
  | {
      readonly operation: 'watch'
      readonly request: Pick<WatchCreateRequest, 'key' | 'rangeEnd'>
    }
  /** A range whose keys are latin1 strings already; `end` '' = the key alone. */
  | { readonly operation: 'query'; readonly key: string; readonly end: string }
  | { readonly operation: 'leaseKeepAlive'; readonly request: { readonly ID: LeaseId } }
  | {
      readonly operation: 'leaseTimeToLive'
      readonly request: { readonly ID: LeaseId; readonly keys: boolean }
    }
  | { readonly operation: 'leaseLeases' }
  /** Any request that needs an authenticated user, but no particular permission. */
  | { readonly operation: 'any-user' }
  /** Any request that needs the root role. */
  | { readonly operation: 'any-admin' }

/** Returns the error for an unauthorized request; undefined if it is allowed. */
export function authorize(
  state: GuardedState,
  caller: Caller,
  guarded: GuardedRequest,
): ErrorCode | undefined {
  const { auth, lessor } = state
  if (!auth.isEnabled) return undefined
  // The leases are discarded too, and a lease without keys would be open to anyone.
  if (auth.isUnavailable) return 'STOPPED'
  switch (guarded.operation) {
    case 'range':
      return checkKeys(auth, caller, guarded.request, 'read')
    case 'query':
      return checkRange(auth, caller, guarded, 'read')
    case 'watch': {
      const { key, rangeEnd } = guarded.request
      return checkKeys(auth, caller, { key: key.length === 0 ? FIRST_KEY : key, rangeEnd }, 'read')
    }
    case 'put':
      return checkPut(state, caller, guarded.request)
    case 'deleteRange':
      return checkDeletion(auth, caller, guarded.request)
    case 'txn':
      return checkTxn(state, caller, guarded.request)
    case 'leaseRevoke':
    case 'leaseKeepAlive':
      return requireUser(caller) ?? checkLease(state, caller, guarded.request.ID, 'write')
    case 'leaseTimeToLive':
      if (!guarded.request.keys) return requireUser(caller)
      return requireUser(caller) ?? checkLease(state, caller, guarded.request.ID, 'read')
    case 'leaseLeases':
      if (auth.isAdmin(caller.username) || lessor.attachedKeyCount === 0) return requireUser(caller)
      return (
        checkIdentity(auth, caller) ??
        checkEachKey(auth, caller, 'read', (maySkip) => lessor.attachedKeys(maySkip))
      )
    case 'leaseGrant':
    case 'any-user':
      return requireUser(caller)
    case 'alarm':
      return guarded.request.action === 'GET' ? requireUser(caller) : requireAdmin(auth, caller)
    case 'authUserGet':
      return guarded.request.name === caller.username ? undefined : requireAdmin(auth, caller)
    case 'authRoleGet': {
      const isOwn = auth.rolesOf(caller.username)?.includes(guarded.request.role) === true
      return isOwn ? undefined : requireAdmin(auth, caller)
    }
    case 'authenticate':
    case 'authStatus':
      return undefined
    case 'compaction':
    case 'leaseCheckpoint':
    case 'clusterVersionSet':
    case 'clusterMemberAttrSet':
    case 'downgradeInfoSet':
    case 'authEnable':
    case 'authDisable':
    case 'authUserAdd':
    case 'authUserDelete':
    case 'authUserChangePassword':
    case 'authUserGrantRole':
    case 'authUserRevokeRole':
    case 'authUserList':
    case 'authRoleList':
    case 'authRoleAdd':
    case 'authRoleDelete':
    case 'authRoleGrantPermission':
    case 'authRoleRevokePermission':
    case 'any-admin':
      return requireAdmin(auth, caller)
    default:
      return exhaustive(guarded)
  }
}

/**
 * Like `authorize`, for an entry that is being applied. Members propose some kinds of entries on
 * their own behalf, so callers of those kinds are checked only before the proposal.
 */
export function authorizeEntry(state: GuardedState, entry: V3Request): ErrorCode | undefined {
  if (!state.auth.isEnabled) return undefined
  const caller = entry.header ?? ANONYMOUS
  switch (entry.operation) {
    case 'alarm':
    case 'clusterMemberAttrSet':
    case 'clusterVersionSet':
    case 'compaction':
    case 'downgradeInfoSet':
    case 'leaseCheckpoint':
    case 'leaseGrant':
      return undefined
    case 'leaseRevoke':
      return checkLease(state, caller, entry.request.ID, 'write')
    default:
      return authorize(state, caller, entry)
  }
}

const FIRST_KEY = new Uint8Array([0])

const requireUser = (caller: Caller): ErrorCode | undefined =>
  caller.authRevision === 0 ? 'USER_EMPTY' : undefined

function requireAdmin(auth: V3AuthState, { username }: Caller): ErrorCode | undefined {
  if (username === '') return 'USER_EMPTY'
  if (auth.isAdmin(username)) return undefined
  return auth.rolesOf(username) === undefined ? 'USER_NOT_FOUND' : 'PERMISSION_DENIED'
}

/**
 * The error for a caller who is unauthenticated or has a stale auth revision, whatever the roles.
 */
const checkIdentity = (auth: V3AuthState, caller: Caller): ErrorCode | undefined =>
  requireUser(caller) ?? (caller.authRevision < auth.revision ? 'AUTH_OLD_REVISION' : undefined)

function checkKeys(
  auth: V3AuthState,
  caller: Caller,
  { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
  access: AccessType,
): ErrorCode | undefined {
  if (rangeEnd.length === 0) return checkKey(auth, caller, key, access)
  const range = { key: latin1FromBytes(key), end: latin1FromBytes(rangeEnd) }
  return checkRange(auth, caller, range, access)
}

function checkRange(
  auth: V3AuthState,
  caller: Caller,
  { key, end }: { readonly key: string; readonly end: string },
  access: AccessType,
): ErrorCode | undefined {
  const error = checkIdentity(auth, caller)
  if (error !== undefined) return error
  const { username } = caller
  if (auth.isAdmin(username)) return undefined
  const isAllowed =
    end === ''
      ? auth.mayTouchKey(username, key, access)
      : auth.mayTouchRange(username, keyRange(key, end), access)
  return isAllowed ? undefined : 'PERMISSION_DENIED'
}

function checkKey(
  auth: V3AuthState,
  caller: Caller,
  key: Uint8Array,
  access: AccessType,
): ErrorCode | undefined {
  const error = checkIdentity(auth, caller)
  if (error !== undefined) return error
  if (auth.isAdmin(caller.username)) return undefined
  const isAllowed = auth.mayTouchKey(caller.username, latin1FromBytes(key), access)
  return isAllowed ? undefined : 'PERMISSION_DENIED'
}

/** The permission is needed for all keys of the lease. A lease without keys is open to anyone. */
function checkLease(
  { auth, lessor }: GuardedState,
  caller: Caller,
  id: LeaseId,
  access: AccessType,
): ErrorCode | undefined {
  if (auth.isAdmin(caller.username) || !lessor.hasKeys(id)) return undefined
  return (
    checkIdentity(auth, caller) ??
    checkEachKey(auth, caller, access, (maySkip) => lessor.keysOutside(id, maySkip))
  )
}

/** Checks whole ranges of keys, so the cost depends on the gaps in the caller's permissions. */
function checkEachKey(
  auth: V3AuthState,
  { username }: Caller,
  access: AccessType,
  keysOf: (maySkip: MaySkip) => Iterable<string>,
): ErrorCode | undefined {
  const keys = keysOf((start, end) => auth.mayTouchRange(username, { start, end }, access))
  return firstError(keys, (key) =>
    auth.mayTouchKey(username, key, access) ? undefined : 'PERMISSION_DENIED',
  )
}

/**
 * A caller who may not revoke a lease must not attach keys to it either. That check can visit all
 * of the caller's permissions, so a transaction passes the leases that it has checked already.
 */
function checkPut(
  state: GuardedState,
  caller: Caller,
  put: PutRequest,
  checkedLeases?: Set<LeaseId>,
): ErrorCode | undefined {
  const { auth } = state
  const needsLeaseCheck = put.lease !== 0n && checkedLeases?.has(put.lease) !== true
  if (needsLeaseCheck) checkedLeases?.add(put.lease)
  return (
    checkKey(auth, caller, put.key, 'write') ??
    (needsLeaseCheck ? checkLease(state, caller, put.lease, 'write') : undefined) ??
    (put.prevKv ? checkKey(auth, caller, put.key, 'read') : undefined)
  )
}

function checkDeletion(
  auth: V3AuthState,
  caller: Caller,
  request: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly prevKv: boolean },
): ErrorCode | undefined {
  return (
    checkKeys(auth, caller, request, 'write') ??
    (request.prevKv ? checkKeys(auth, caller, request, 'read') : undefined)
  )
}

/** Checks both branches, regardless of which would run. */
function checkTxn(
  state: GuardedState,
  caller: Caller,
  txn: TxnRequest,
  checkedLeases = new Set<LeaseId>(),
): ErrorCode | undefined {
  const checkOperation = (operation: RequestOp): ErrorCode | undefined => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
    if (requestRange !== undefined) return checkKeys(state.auth, caller, requestRange, 'read')
    if (requestPut !== undefined) return checkPut(state, caller, requestPut, checkedLeases)
    if (requestDeleteRange !== undefined)
      return checkDeletion(state.auth, caller, requestDeleteRange)
    return requestTxn === undefined ? undefined : checkTxn(state, caller, requestTxn, checkedLeases)
  }
  return (
    firstError(txn.compare, (compare) => checkKeys(state.auth, caller, compare, 'read')) ??
    firstError(txn.success, checkOperation) ??
    firstError(txn.failure, checkOperation)
  )
}

function firstError<Item>(
  items: Iterable<Item>,
  check: (item: Item) => ErrorCode | undefined,
): ErrorCode | undefined {
  for (const item of items) {
    const error = check(item)
    if (error !== undefined) return error
  }
  return undefined
}
