import { latin1FromBytes } from '../../../base/bytes/latin1.js'
import { type LeaseId, NO_LEASE } from '../../../base/ids.js'
import type { SlicedWork } from '../../../base/scheduling/sliced-work.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from '../../../wire/rpc.js'
import type { MvccStore } from '../mvcc-store.js'
import type { RangeOutcome, RangeQuery } from '../range/range-query.js'
import { type DeferredReads, headerAt, ResponseReads } from './response-reads.js'
import { SliceAllowance } from './slice-allowance.js'
import type { TransactionResult, WriteTransaction } from './write-transaction.js'

/** Why a request was rejected when it was applied. Nothing was changed. */
interface WriteFailure {
  readonly kind: 'failed'
  readonly code: 'KEY_NOT_FOUND' | 'LEASE_NOT_FOUND' | 'COMPACTED' | 'FUTURE_REVISION'
}

/**
 * The outcome of a request. The response header has only the revision; the member adds the rest.
 */
export type WriteOutcome<Response> =
  | Readonly<{
      kind: 'done'
      response: Response
      deferred: DeferredReads | undefined
      result: TransactionResult
    }>
  | WriteFailure

/** Whether a lease exists. */
type LeaseExists = (lease: LeaseId) => boolean
type Read = (query: RangeQuery) => RangeOutcome

/** An open write transaction, with the reads for its response and the work left in its slice. */
interface Writing {
  readonly transaction: WriteTransaction
  readonly reads: ResponseReads
  readonly allowance: SliceAllowance
}

/** An operation of a transaction takes about as long as deleting this many keys. */
const OPERATION_KEYS = 4
/** The same for reading the old row of a put, which can have more than a megabyte. */
const REWRITE_KEYS = 256

const failed = (code: WriteFailure['code']): WriteFailure => ({ kind: 'failed', code })

/**
 * Applies a put. Fails if its lease is missing, or the key whose value or lease it keeps. Here and
 * below, `isAwaited` is false if no client waits for the response. All reads for the response are
 * then deferred; the changes and the errors are the same.
 */
export function applyPut(
  store: MvccStore,
  request: PutRequest,
  leaseExists: LeaseExists,
  isAwaited = true,
): WriteOutcome<PutResponse> {
  const code = checkLease(request, leaseExists) ?? checkKey((query) => store.range(query), request)
  if (code === 'KEY_NOT_FOUND') store.counts.ranges++
  if (code !== undefined) return failed(code)
  const transaction = store.begin()
  const reads = request.prevKv ? new ResponseReads(transaction, isAwaited) : undefined
  const response = put(transaction, request, reads)
  return { kind: 'done', response, deferred: reads?.deferred, result: transaction.end() }
}

/** Applies a deletion; always succeeds. Here and below, only the last slice is visible. */
export function* applyDeleteRange(
  store: MvccStore,
  request: DeleteRangeRequest,
  isAwaited = true,
): SlicedWork<WriteOutcome<DeleteRangeResponse>> {
  const transaction = store.begin()
  const reads = new ResponseReads(transaction, isAwaited)
  const response = yield* deleteRange(request, {
    transaction,
    reads,
    allowance: new SliceAllowance(),
  })
  return { kind: 'done', response, deferred: reads.deferred, result: transaction.end() }
}

/**
 * Applies a transaction: compares on the state before, then checks every operation of the branches
 * that will run, then runs them under one revision.
 */
export function* applyTxn(
  store: MvccStore,
  request: TxnRequest,
  leaseExists: LeaseExists,
  isAwaited = true,
): SlicedWork<WriteOutcome<TxnResponse>> {
  const checks = { ranges: 0, puts: 0, deletes: 0, putBytes: 0 }
  const read: Read = (query) => {
    checks.ranges++
    return store.range(query)
  }
  const allowance = new SliceAllowance()
  const plan = yield* planTxn(request, store, checks, allowance)
  const code = checkPlan(plan, store, read, leaseExists)
  const isReadOnly = code === undefined && isReadOnlyTxn(request)
  // As in etcd, the reads before a write count as a separate store transaction.
  if (!isReadOnly) store.counts.add(checks)
  if (code !== undefined) return failed(code)
  const transaction = store.begin()
  if (isReadOnly) transaction.addRanges(checks.ranges)
  const reads = new ResponseReads(transaction, isAwaited)
  const { succeeded, responses } = yield* run(plan, { transaction, reads, allowance })
  const result = transaction.end()
  const response = { header: headerAt(result.revision), succeeded, responses }
  return { kind: 'done', response, deferred: reads.deferred, result }
}

/** Whether all operations of both branches are ranges; a nested transaction counts as a write. */
export function isReadOnlyTxn(request: TxnRequest): boolean {
  const isRange = (operation: RequestOp): boolean => operation.requestRange !== undefined
  return request.success.every(isRange) && request.failure.every(isRange)
}

/** Whether both branches have only serializable ranges; true for an empty transaction. */
export function isSerializableTxn(request: TxnRequest): boolean {
  const isSerializable = ({ requestRange }: RequestOp): boolean =>
    requestRange?.serializable === true
  return request.success.every(isSerializable) && request.failure.every(isSerializable)
}

/** A transaction whose comparisons have been evaluated. */
interface Plan {
  readonly succeeded: boolean
  readonly steps: readonly Step[]
}
type Step = Readonly<{ operation: RequestOp; nested: Plan | undefined }>

/** Evaluates the comparisons of a transaction, and of the nested ones in the branches that run. */
function* planTxn(
  request: TxnRequest,
  store: MvccStore,
  counts: { ranges: number },
  allowance: SliceAllowance,
): SlicedWork<Plan> {
  const comparisons = store.comparisons(request.compare)
  let succeeded = comparisons.evaluate(allowance)
  while (succeeded === undefined) {
    yield* allowance.nextSlice()
    succeeded = comparisons.evaluate(allowance)
  }
  counts.ranges += comparisons.evaluatedCount
  const steps: Step[] = []
  for (const operation of succeeded ? request.success : request.failure) {
    const { requestTxn } = operation
    const nested = requestTxn && (yield* planTxn(requestTxn, store, counts, allowance))
    steps.push({ operation, nested })
  }
  return { succeeded, steps }
}

/** The error of the first operation that cannot run. The order of the checks is etcd 3.7's. */
function checkPlan(
  plan: Plan,
  store: MvccStore,
  read: Read,
  leaseExists: LeaseExists,
): WriteFailure['code'] | undefined {
  for (const { operation, nested } of plan.steps) {
    const { requestPut, requestRange } = operation
    const code =
      (nested && checkPlan(nested, store, read, leaseExists)) ??
      (requestRange && checkRangeRevision(requestRange, store)) ??
      (requestPut && (checkLease(requestPut, leaseExists) ?? checkKey(read, requestPut)))
    if (code !== undefined) return code
  }
  return undefined
}

/** A put that keeps the value or the lease needs the key. */
function checkKey(read: Read, request: PutRequest): 'KEY_NOT_FOUND' | undefined {
  if (!request.ignoreValue && !request.ignoreLease) return undefined
  const outcome = read({ key: latin1FromBytes(request.key), end: '', isCountOnly: true })
  return outcome.kind === 'failed' || outcome.count === 0 ? 'KEY_NOT_FOUND' : undefined
}

function checkLease(
  { lease }: PutRequest,
  leaseExists: LeaseExists,
): 'LEASE_NOT_FOUND' | undefined {
  return lease !== NO_LEASE && !leaseExists(lease) ? 'LEASE_NOT_FOUND' : undefined
}

/** Checks the revision of a range in a transaction. A range has no other way to fail. */
export function checkRangeRevision(
  { revision: wanted }: RangeRequest,
  store: Readonly<{ currentRevision: number; compactedRevision: number }>,
): 'COMPACTED' | 'FUTURE_REVISION' | undefined {
  if (wanted === 0) return undefined
  if (wanted > store.currentRevision) return 'FUTURE_REVISION'
  return wanted < store.compactedRevision ? 'COMPACTED' : undefined
}

function* run(plan: Plan, writing: Writing): SlicedWork<TxnResponse> {
  const { transaction, reads, allowance } = writing
  const responses: ResponseOp[] = []
  for (const { operation, nested } of plan.steps) {
    if (allowance.isSpent) yield* allowance.nextSlice()
    const { requestRange, requestPut, requestDeleteRange } = operation
    // The API rejects an empty operation. In a Raft entry it does nothing, as in etcd.
    let response: ResponseOp = NO_RESPONSE
    if (nested !== undefined) {
      response = { ...NO_RESPONSE, responseTxn: yield* run(nested, writing) }
    } else if (requestRange !== undefined) {
      transaction.addRanges(1)
      response = { ...NO_RESPONSE, responseRange: reads.range(requestRange) }
    } else if (requestPut !== undefined) {
      response = { ...NO_RESPONSE, responsePut: put(transaction, requestPut, reads) }
      if (requestPut.ignoreValue || requestPut.ignoreLease) allowance.keys -= REWRITE_KEYS
    } else if (requestDeleteRange !== undefined) {
      const responseDeleteRange = yield* deleteRange(requestDeleteRange, writing)
      response = { ...NO_RESPONSE, responseDeleteRange }
    }
    responses.push(response)
    allowance.keys -= OPERATION_KEYS
  }
  // A nested response has a header without a revision; the outermost gets its own at the end.
  return { header: headerAt(0), succeeded: plan.succeeded, responses }
}

const NO_RESPONSE = {
  responseRange: undefined,
  responsePut: undefined,
  responseDeleteRange: undefined,
  responseTxn: undefined,
} as const satisfies ResponseOp

/** `reads` is needed only with `prev_kv`. */
function put(
  transaction: WriteTransaction,
  request: PutRequest,
  reads: ResponseReads | undefined,
): PutResponse {
  if (request.prevKv || request.ignoreValue || request.ignoreLease) transaction.addRanges(1)
  if (!request.prevKv || reads === undefined) return write(transaction, request, undefined)
  return reads.withPrevious(request, (previous) => write(transaction, request, previous[0]))
}

function write(
  transaction: WriteTransaction,
  request: PutRequest,
  prevKv: KeyValue | undefined,
): PutResponse {
  const { key } = request
  let { value, lease } = request
  if (request.ignoreValue || request.ignoreLease) {
    const outcome = transaction.range({ key: latin1FromBytes(key), end: '' })
    const previous = outcome.kind === 'range' ? outcome.kvs[0] : undefined
    // A nested deletion may have removed the key since it was checked. etcd's process exits here.
    const old = previous === undefined ? KeyValue.create() : KeyValue.decode(previous)
    if (request.ignoreValue) value = old.value
    if (request.ignoreLease) lease = old.lease
  }
  return { header: headerAt(transaction.put(key, value, lease)), prevKv }
}

function* deleteRange(
  request: DeleteRangeRequest,
  { transaction, reads, allowance }: Writing,
): SlicedWork<DeleteRangeResponse> {
  const respond = (prevKvs: readonly KeyValue[]) => ({ header: headerAt(0), deleted: 0, prevKvs })
  if (request.prevKv) transaction.addRanges(1)
  const response = request.prevKv ? reads.withPrevious(request, respond) : respond([])
  const [key, end] = [latin1FromBytes(request.key), latin1FromBytes(request.rangeEnd)]
  transaction.addDeletes(1)
  for (;;) {
    const deleted = transaction.deleteRange(key, end, allowance.keys)
    response.deleted += deleted
    allowance.keys -= deleted
    if (!allowance.isSpent) break
    yield* allowance.nextSlice()
  }
  response.header = headerAt(transaction.revision)
  return response
}
