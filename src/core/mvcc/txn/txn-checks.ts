import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import type { ErrorCode } from '../../../base/errors.js'
import { NO_LEASE } from '../../../base/ids.js'
import { TOO_DEEP_TXN } from '../../../wire/client-txn.js'
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../../wire/rpc.js'
import { IntervalMap } from '../interval-map.js'
import { FROM_KEY } from '../range/range-query.js'
import { checkRangeRequest } from '../range/range-request.js'

/** Validates a request; undefined = valid. */
export function checkPutRequest(request: PutRequest): ErrorCode | undefined {
  if (request.key.length === 0) return 'EMPTY_KEY'
  if (request.ignoreValue && request.value.length !== 0) return 'VALUE_PROVIDED'
  if (request.ignoreLease && request.lease !== NO_LEASE) return 'LEASE_PROVIDED'
  return undefined
}

/** Validates a request; undefined = valid. */
export function checkDeleteRangeRequest(request: DeleteRangeRequest): ErrorCode | undefined {
  return request.key.length === 0 ? 'EMPTY_KEY' : undefined
}

/**
 * Validates a transaction before it is proposed, without reading the store: its size, each
 * operation, and that no key is changed twice. A nested transaction may use what its parent leaves
 * of `operationsMax`.
 */
export function checkTxnRequest(request: TxnRequest, operationsMax: number): ErrorCode | undefined {
  if (request === TOO_DEEP_TXN) return 'TOO_MANY_OPS'
  const failure = checkOperations(request, operationsMax)
  if (failure !== undefined) return failure
  for (const branch of [request.success, request.failure]) {
    const mayConflict = branch.length > 1 || branch[0]?.requestTxn !== undefined
    if (mayConflict && collectChanges(branch) === undefined) return 'DUPLICATE_KEY'
  }
  return undefined
}

function checkOperations(request: TxnRequest, operationsMax: number): ErrorCode | undefined {
  const { compare, success, failure } = request
  const count = Math.max(compare.length, success.length, failure.length)
  if (count > operationsMax) return 'TOO_MANY_OPS'
  if (compare.some((one) => one.key.length === 0)) return 'EMPTY_KEY'
  for (const branch of [success, failure]) {
    for (const operation of branch) {
      const code = checkOperation(operation, operationsMax - count)
      if (code !== undefined) return code
    }
  }
  return undefined
}

function checkOperation(operation: RequestOp, operationsMax: number): ErrorCode | undefined {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation
  if (requestRange !== undefined) return checkRangeRequest(requestRange)
  if (requestPut !== undefined) return checkPutRequest(requestPut)
  if (requestDeleteRange !== undefined) return checkDeleteRangeRequest(requestDeleteRange)
  if (requestTxn !== undefined) return checkOperations(requestTxn, operationsMax)
  // An empty operation gets this error, odd as that is.
  return 'KEY_NOT_FOUND'
}

interface Changes {
  puts: Set<string>
  deletes: DeletedRanges
}

/** The ranges that a branch deletes, to detect conflicting puts. */
class DeletedRanges {
  readonly #map = new IntervalMap<number>()
  readonly #ranges: (readonly [string, string])[] = []

  add(key: string, end: string): void {
    // etcd treats the from-key marker as an ordinary end here, so the range is empty and never
    // conflicts.
    if (end === FROM_KEY) return
    this.#ranges.push([key, end])
    this.#map.add(key, end, this.#ranges.length)
  }

  /** Like `union`. */
  union(others: DeletedRanges): DeletedRanges {
    if (this.#ranges.length < others.#ranges.length) return others.union(this)
    for (const [key, end] of others.#ranges) this.add(key, end)
    return this
  }

  coversAny(keys: Iterable<string>): boolean {
    if (this.#ranges.length > 0) for (const key of keys) if (this.covers(key)) return true
    return false
  }

  covers(key: string): boolean {
    return this.#map.matches(key)
  }
}

/** What a branch changes, nested branches included; undefined when it changes a key twice. */
function collectChanges(branch: readonly RequestOp[]): Changes | undefined {
  const changes = { puts: new Set<string>(), deletes: new DeletedRanges() }
  for (const { requestDeleteRange } of branch) {
    if (requestDeleteRange === undefined) continue
    const { key, rangeEnd } = requestDeleteRange
    changes.deletes.add(latin1FromBytes(key), latin1FromBytes(rangeEnd))
  }
  for (const { requestTxn } of branch) {
    if (requestTxn !== undefined && !addNested(requestTxn, changes)) return undefined
  }
  const { puts, deletes } = changes
  for (const { requestPut } of branch) {
    if (requestPut === undefined) continue
    const key = latin1FromBytes(requestPut.key)
    if (puts.has(key) || deletes.covers(key)) return undefined
    puts.add(key)
  }
  return changes
}

/** Only one branch of a nested transaction runs, so both may put the same keys. */
function addNested(nested: TxnRequest, changes: Changes): boolean {
  const success = collectChanges(nested.success)
  const failure = collectChanges(nested.failure)
  if (success === undefined || failure === undefined) return false
  const puts = union(success.puts, failure.puts)
  if (changes.deletes.coversAny(puts)) return false
  const putCount = changes.puts.size + puts.size
  changes.puts = union(changes.puts, puts)
  changes.deletes = changes.deletes.union(success.deletes).union(failure.deletes)
  return changes.puts.size === putCount
}

/** Adds the smaller set to the larger one, so that no key is copied at each level of nesting. */
function union(a: Set<string>, b: Set<string>): Set<string> {
  if (a.size < b.size) return union(b, a)
  for (const key of b) a.add(key)
  return a
}
