import { leaseId, revision } from '../base/ids.js'
import type { Encodable } from '../wire/codec.js'
import {
  Compare,
  PutRequest,
  RangeRequest,
  RequestOp,
  type ResponseOp,
  type TxnRequest,
} from '../wire/rpc.js'
import { boundsOf, bytesOf, Entry, type Keys, type Text } from './keys.js'
import type { Lease } from './lease/lease.js'

/** A condition on a key. `is` is the comparison operator, `=` by default. */
export type Condition = Readonly<{ key: Text }> &
  (
    | Readonly<{ exists: boolean }>
    | (Readonly<{ is?: keyof typeof RESULTS }> &
        (
          | Readonly<{ value: Text }>
          | Readonly<{ version: number }>
          | Readonly<{ createRevision: number }>
          | Readonly<{ modRevision: number }>
          | Readonly<{ lease: bigint }>
        ))
  )

export type Operation =
  | Readonly<{ put: Text; value: Text; lease?: bigint | Lease }>
  | Readonly<{ get: Keys }>
  | Readonly<{ delete: Keys /** Whether to return the deleted entries. */; previous?: boolean }>

export interface Transaction {
  /** All conditions must hold. Default: none. */
  readonly if?: readonly Condition[]
  readonly do?: readonly Operation[]
  readonly else?: readonly Operation[]
}

export interface TransactionResult {
  /** Whether the conditions held, so that `do` ran instead of `else`. */
  readonly succeeded: boolean
  readonly revision: number
  /** One result for each operation that ran. */
  readonly results: readonly OperationResult[]
}

export interface OperationResult {
  /** The entries that a `get` found, or that a `delete` with `previous` deleted. */
  readonly entries: readonly Entry[]
  /** The number of keys found or deleted. */
  readonly count: number
}

const RESULTS = { '=': 'EQUAL', '!=': 'NOT_EQUAL', '<': 'LESS', '>': 'GREATER' } as const

export const leaseOf = (lease: bigint | Lease | undefined): ReturnType<typeof leaseId> =>
  leaseId(typeof lease === 'object' ? lease.id : (lease ?? 0n))

function compareOf(condition: Condition): Compare {
  const key = bytesOf(condition.key)
  if ('exists' in condition) {
    const result = condition.exists ? 'GREATER' : 'EQUAL'
    return Compare.create({ key, result, target: 'VERSION', version: 0 })
  }
  const common = { key, result: RESULTS[condition.is ?? '='] }
  if ('value' in condition)
    return Compare.create({ ...common, target: 'VALUE', value: bytesOf(condition.value) })
  if ('version' in condition)
    return Compare.create({ ...common, target: 'VERSION', version: condition.version })
  if ('lease' in condition)
    return Compare.create({ ...common, target: 'LEASE', lease: leaseId(condition.lease) })
  if ('createRevision' in condition) {
    const createRevision = revision(condition.createRevision)
    return Compare.create({ ...common, target: 'CREATE', createRevision })
  }
  const modRevision = revision(condition.modRevision)
  return Compare.create({ ...common, target: 'MOD', modRevision })
}

function requestOf(operation: Operation): RequestOp {
  if ('put' in operation) {
    const { put, value, lease } = operation
    const stored = { key: bytesOf(put), value: bytesOf(value), lease: leaseOf(lease) }
    return RequestOp.create({ requestPut: PutRequest.create(stored) })
  }
  if ('get' in operation)
    return RequestOp.create({ requestRange: RangeRequest.create(boundsOf(operation.get)) })
  // Previous values are opt-in, because a user with write permission may lack read permission.
  const { delete: keys, previous: prevKv = false } = operation
  return RequestOp.create({ requestDeleteRange: { ...boundsOf(keys), prevKv } })
}

export const transactionRequest = (transaction: Transaction): Encodable<typeof TxnRequest> => ({
  compare: transaction.if?.map(compareOf) ?? [],
  success: transaction.do?.map(requestOf) ?? [],
  failure: transaction.else?.map(requestOf) ?? [],
})

export function operationResult(response: ResponseOp): OperationResult {
  const { responseRange: range, responseDeleteRange: deleted } = response
  const found = range?.kvs ?? deleted?.prevKvs ?? []
  return {
    entries: found.map((kv) => new Entry(kv)),
    count: range?.count ?? deleted?.deleted ?? 0,
  }
}
