/**
 * Who may do what, by the rules of etcd 3.5. Asked for each request, before it goes into the log
 * and again when its entry is applied.
 */
import type { ErrorCode } from '../../base/errors.js'
import type { LeaseId } from '../../base/ids.js'
import { exhaustive, invariant } from '../../base/invariant.js'
import { latin1FromBytes } from '../../base/latin1.js'
import type { OperationRequest, V3Request } from '../../wire/raft-envelope.js'
import type { RequestHeader } from '../../wire/raft-request.js'
import type { PutRequest, RequestOp, TxnRequest, WatchCreateRequest } from '../../wire/rpc.js'
import { keyRange } from './key-ranges.js'
import type { KeyRight } from './permissions.js'
import type { V3AuthState } from './v3-auth-state.js'

/** Who makes a request, as an entry's header names them. Revision 0 = no identity. */
export type Caller = Pick<RequestHeader, 'username' | 'authRevision'>

export const NOBODY: Caller = { username: '', authRevision: 0 }

/** What the rules look at. Keys of leases are latin1 strings. */
export interface GuardedState {
  readonly auth: V3AuthState
  readonly lessor: {
    keysOf(id: LeaseId): readonly string[]
    /** Between which keys those are; undefined = there are none. */
    keySpan(id: LeaseId): { readonly first: string; readonly last: string } | undefined
    list(): readonly LeaseId[]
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
  /** Anything that needs a user, with any rights. */
  | { readonly operation: 'any-user' }
  /** Anything that needs the role root. */
  | { readonly operation: 'any-admin' }

/** Why the caller may not make the request; undefined = they may. */
export function authorise(
  state: GuardedState,
  caller: Caller,
  asked: GuardedRequest,
): ErrorCode | undefined {
  const { auth, lessor } = state
  if (!auth.isEnabled) return undefined
  switch (asked.operation) {
    case 'range':
      return onKeys(auth, caller, asked.request, 'read')
    case 'query':
      return onRange(auth, caller, asked, 'read')
    case 'watch': {
      const { key, rangeEnd } = asked.request
      return onKeys(auth, caller, { key: key.length === 0 ? FIRST_KEY : key, rangeEnd }, 'read')
    }
    case 'put':
      return onPut(state, caller, asked.request)
    case 'deleteRange':
      return onDeletion(auth, caller, asked.request)
    case 'txn':
      return onTxn(state, caller, asked.request)
    case 'leaseRevoke':
    case 'leaseKeepAlive':
      return asUser(caller) ?? onLease(state, caller, asked.request.ID, 'write')
    case 'leaseTimeToLive':
      if (!asked.request.keys) return asUser(caller)
      return asUser(caller) ?? onLease(state, caller, asked.request.ID, 'read')
    case 'leaseLeases':
      return asUser(caller) ?? firstOf(lessor.list(), (id) => onLease(state, caller, id, 'read'))
    case 'leaseGrant':
    case 'any-user':
      return asUser(caller)
    case 'alarm':
      return asked.request.action === 'GET' ? asUser(caller) : asAdmin(auth, caller)
    case 'authUserGet':
      return asked.request.name === caller.username ? undefined : asAdmin(auth, caller)
    case 'authRoleGet': {
      const isOwn = auth.rolesOf(caller.username)?.includes(asked.request.role) === true
      return isOwn ? undefined : asAdmin(auth, caller)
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
      return asAdmin(auth, caller)
    default:
      return exhaustive(asked)
  }
}

/**
 * The same for an entry that is applied. Members propose some kinds in their own name; of those,
 * who asked is checked before they go into the log only.
 */
export function authoriseEntry(state: GuardedState, entry: V3Request): ErrorCode | undefined {
  if (!state.auth.isEnabled) return undefined
  const caller = entry.header ?? NOBODY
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
      return onLease(state, caller, entry.request.ID, 'write')
    default:
      return authorise(state, caller, entry)
  }
}

const FIRST_KEY = new Uint8Array([0])

const asUser = (caller: Caller): ErrorCode | undefined =>
  caller.authRevision === 0 ? 'USER_EMPTY' : undefined

function asAdmin(auth: V3AuthState, { username }: Caller): ErrorCode | undefined {
  if (username === '') return 'USER_EMPTY'
  if (auth.isAdmin(username)) return undefined
  return auth.rolesOf(username) === undefined ? 'USER_NOT_FOUND' : 'PERMISSION_DENIED'
}

/** Why no key is open to the caller, whatever their roles say. */
const withoutStanding = (auth: V3AuthState, caller: Caller): ErrorCode | undefined =>
  asUser(caller) ?? (caller.authRevision < auth.revision ? 'AUTH_OLD_REVISION' : undefined)

function onKeys(
  auth: V3AuthState,
  caller: Caller,
  { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
  right: KeyRight,
): ErrorCode | undefined {
  if (rangeEnd.length === 0) return onKey(auth, caller, key, right)
  const range = { key: latin1FromBytes(key), end: latin1FromBytes(rangeEnd) }
  return onRange(auth, caller, range, right)
}

function onRange(
  auth: V3AuthState,
  caller: Caller,
  { key, end }: { readonly key: string; readonly end: string },
  right: KeyRight,
): ErrorCode | undefined {
  const refusal = withoutStanding(auth, caller)
  if (refusal !== undefined) return refusal
  const { username } = caller
  if (auth.isAdmin(username)) return undefined
  const isOpen =
    end === ''
      ? auth.mayTouchKey(username, key, right)
      : auth.mayTouchRange(username, keyRange(key, end), right)
  return isOpen ? undefined : 'PERMISSION_DENIED'
}

function onKey(
  auth: V3AuthState,
  caller: Caller,
  key: Uint8Array,
  right: KeyRight,
): ErrorCode | undefined {
  const refusal = withoutStanding(auth, caller)
  if (refusal !== undefined) return refusal
  if (auth.isAdmin(caller.username)) return undefined
  const isOpen = auth.mayTouchKey(caller.username, latin1FromBytes(key), right)
  return isOpen ? undefined : 'PERMISSION_DENIED'
}

/** The right must hold for all keys of the lease; of one without keys, anyone may dispose. */
function onLease(
  { auth, lessor }: GuardedState,
  caller: Caller,
  id: LeaseId,
  right: KeyRight,
): ErrorCode | undefined {
  if (auth.isAdmin(caller.username)) return undefined
  const span = lessor.keySpan(id)
  if (span === undefined) return undefined
  const refusal = withoutStanding(auth, caller)
  if (refusal !== undefined) return refusal
  // A lease may have thousands of keys. Mostly one look is enough for all of them.
  const { username } = caller
  invariant(
    span.first <= span.last,
    'the first key of a lease is not behind its last one',
    () => `lease ${id}: ${JSON.stringify(span)}`,
  )
  const around = { start: span.first, end: `${span.last}\0` }
  if (auth.mayTouchRange(username, around, right)) return undefined
  const isOpen = lessor.keysOf(id).every((key) => auth.mayTouchKey(username, key, right))
  return isOpen ? undefined : 'PERMISSION_DENIED'
}

/** Who cannot revoke a lease must not attach keys to it either. */
function onPut(state: GuardedState, caller: Caller, put: PutRequest): ErrorCode | undefined {
  const { auth } = state
  return (
    onKey(auth, caller, put.key, 'write') ??
    (put.lease === 0n ? undefined : onLease(state, caller, put.lease, 'write')) ??
    (put.prevKv ? onKey(auth, caller, put.key, 'read') : undefined)
  )
}

function onDeletion(
  auth: V3AuthState,
  caller: Caller,
  request: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array; readonly prevKv: boolean },
): ErrorCode | undefined {
  return (
    onKeys(auth, caller, request, 'write') ??
    (request.prevKv ? onKeys(auth, caller, request, 'read') : undefined)
  )
}

/** Both branches, whichever would run. */
function onTxn(state: GuardedState, caller: Caller, txn: TxnRequest): ErrorCode | undefined {
  const onOperation = (operation: RequestOp): ErrorCode | undefined => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
    if (requestRange !== undefined) return onKeys(state.auth, caller, requestRange, 'read')
    if (requestPut !== undefined) return onPut(state, caller, requestPut)
    if (requestDeleteRange !== undefined) return onDeletion(state.auth, caller, requestDeleteRange)
    return requestTxn === undefined ? undefined : onTxn(state, caller, requestTxn)
  }
  return (
    firstOf(txn.compare, (compare) => onKeys(state.auth, caller, compare, 'read')) ??
    firstOf(txn.success, onOperation) ??
    firstOf(txn.failure, onOperation)
  )
}

function firstOf<Item>(
  items: readonly Item[],
  refusalOf: (item: Item) => ErrorCode | undefined,
): ErrorCode | undefined {
  for (const item of items) {
    const refusal = refusalOf(item)
    if (refusal !== undefined) return refusal
  }
  return undefined
}
