import { latin1FromBytes } from '../../base/bytes/latin1.js'
import type { Operation } from '../../wire/raft-envelope.js'
import { DeleteRangeRequest, type RequestOp, TxnRequest } from '../../wire/rpc.js'

/** Kubernetes' API server compacts only after a transaction that puts this key. */
const KUBERNETES_COMPACTION_KEY = 'compact_rev_key'

/** The operations that a shortage can affect. */
export const LIMITED_OPERATIONS: ReadonlySet<Operation> = new Set([
  'put',
  'txn',
  'leaseGrant',
  'deleteRange',
])

/** The operations that add users, roles or permissions, which are held in memory. */
const GROWING_AUTH_OPERATIONS: ReadonlySet<Operation> = new Set([
  'authUserAdd',
  'authUserGrantRole',
  'authRoleAdd',
  'authRoleGrantPermission',
])
/** Up to this auth revision, users and roles take so little memory that the headroom holds them. */
const SMALL_AUTH_REVISION_MAX = 10_000

/**
 * Whether a shortage of memory rejects this change of users or roles. Few clusters have enough of
 * them to matter, and the others can still be administered during a shortage.
 */
export const growsLargeAuthState = (operation: Operation, authRevision: number): boolean =>
  authRevision > SMALL_AUTH_REVISION_MAX && GROWING_AUTH_OPERATIONS.has(operation)

/** What the member lacks. */
export interface Shortage {
  readonly isShortOfMemory: boolean
  readonly isShortOfSpace: boolean
}

/** `serialize` admits a request to `SerialDeletions`. An error code rejects it. */
export type Verdict = 'admit' | 'serialize' | 'TOO_MANY_REQUESTS' | 'NO_SPACE'

/**
 * Decides on one of the `LIMITED_OPERATIONS`. A shortage rejects only requests that add data, so
 * that the member can still be emptied. The request is decoded once, and only during a shortage.
 */
export function admissionVerdict(
  operation: Operation,
  encoded: Uint8Array,
  { isShortOfMemory, isShortOfSpace }: Shortage,
): Verdict {
  if (!isShortOfMemory && !isShortOfSpace) return 'admit'
  if (operation === 'put' || operation === 'leaseGrant')
    return isShortOfMemory ? 'TOO_MANY_REQUESTS' : 'NO_SPACE'
  const operations: readonly Partial<RequestOp>[] =
    operation === 'txn'
      ? operationsOf(TxnRequest.decode(encoded))
      : [{ requestDeleteRange: DeleteRangeRequest.decode(encoded) }]
  const puts = operations.flatMap(({ requestPut }) => requestPut ?? [])
  if (isShortOfMemory && puts.some(({ key }) => latin1FromBytes(key) !== KUBERNETES_COMPACTION_KEY))
    return 'TOO_MANY_REQUESTS'
  if (isShortOfSpace && puts.length > 0) return 'NO_SPACE'
  const deletesRange = operations.some(
    ({ requestDeleteRange }) => requestDeleteRange?.rangeEnd.length,
  )
  return isShortOfMemory && deletesRange ? 'serialize' : 'admit'
}

/** The operations of both branches, at every level. */
const operationsOf = ({ success, failure }: TxnRequest): readonly RequestOp[] =>
  [...success, ...failure].flatMap((one) => (one.requestTxn ? operationsOf(one.requestTxn) : one))
