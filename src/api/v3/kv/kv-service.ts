import type { Revision } from '../../../base/ids.js'
import { putCost, txnCost } from '../../../core/apply/request-cost.js'
import { checkRangeRequest, queryOf } from '../../../core/mvcc/range/range-request.js'
import {
  checkDeleteRangeRequest,
  checkPutRequest,
  checkTxnRequest,
} from '../../../core/mvcc/txn/txn-checks.js'
import { isReadOnlyTxn, isSerializableTxn, readTxn } from '../../../core/mvcc/txn/txn-request.js'
import type { RpcFailure, RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import { ClientTxnRequest } from '../../../wire/client-txn.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import type { Caller } from '../access.js'
import {
  checkPermission,
  isAllowed,
  proposeAllowed,
  type RequestedWrite,
  whenAllowed,
} from '../auth/permission-checks.js'
import { failureOf, replyWithOutcome, type ServiceContext, unary } from '../method.js'
import type { ProposalOutcome } from '../served-member.js'
import { asChunkedRange, rangeInParts, TOO_LARGE } from './large-range.js'
import { failRange, serveRange } from './range.js'

/** The KV service. */
export function kvMethods(context: ServiceContext): RpcMethod[] {
  const { member } = context
  return [
    unary(
      context,
      '/etcdserverpb.KV/Range',
      {
        request: rpc.RangeRequest,
        response: rpc.RangeResponse,
        inParts: rangeInParts,
        inChunks: asChunkedRange,
      },
      (request, call) => {
        const refusal = checkRangeRequest(request)
        if (refusal !== undefined) {
          call.fail(failureOf(refusal))
          return
        }
        if (!request.serializable && member.isLearner) {
          call.fail(failureOf('LEARNER_RPC_NOT_SUPPORTED'))
          return
        }
        const requested = { request, query: queryOf(request), call, startedMs: member.nowMs() }
        if (request.serializable) serveRange(context, requested)
        else {
          member.linearize((failure) => {
            if (failure === undefined) serveRange(context, requested)
            else failRange(context, requested, failureOf(failure))
          }, requested.startedMs)
        }
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/etcdserverpb.KV/Put',
      { request: rpc.PutRequest, response: rpc.PutResponse },
      (request, call, bytes, caller) => {
        const refusal = checkPutRequest(request)
        if (refusal !== undefined) call.fail(failureOf(refusal))
        else {
          const done = (outcome: ProposalOutcome): void => {
            if (outcome.kind === 'failed') call.fail(failureOf(outcome.code, outcome.message))
            else {
              const { prevKv } = outcome.response as rpc.PutResponse
              call.reply({ header: member.header(outcome.revision), prevKv })
            }
          }
          const requested = { operation: 'put', request } as const
          const change = { requested, encoded: bytes, caller }
          proposeWithinQuota(context, call, change, putCost(request), done)
        }
      },
    ),
    unary(
      context,
      '/etcdserverpb.KV/DeleteRange',
      { request: rpc.DeleteRangeRequest, response: rpc.DeleteRangeResponse },
      (request, call, bytes, caller) => {
        const refusal = checkDeleteRangeRequest(request)
        if (refusal !== undefined) {
          call.fail(failureOf(refusal))
          return
        }
        const requested = { operation: 'deleteRange', request } as const
        const change = { requested, encoded: bytes, caller }
        proposeAllowed(context, call, change, replyWithOutcome(context, call))
      },
    ),
    unary(
      context,
      '/etcdserverpb.KV/Txn',
      { request: ClientTxnRequest, response: rpc.TxnResponse },
      (request, call, bytes, caller) =>
        serveTxn(context, call, {
          requested: { operation: 'txn', request },
          encoded: bytes,
          caller,
        }),
    ),
    unary(
      context,
      '/etcdserverpb.KV/Compact',
      { request: rpc.CompactionRequest, response: rpc.CompactionResponse },
      (request, call, bytes, caller) =>
        serveCompaction(context, request, call, { encoded: bytes, caller }),
    ),
  ]
}

const fitsQuota = (member: ServiceContext['member'], cost: number): boolean =>
  cost === 0 || member.hasCapacityFor(cost)

/**
 * Proposes a request that may grow the backend. If it exceeds the quota, it is rejected and raises
 * the NOSPACE alarm. Only a caller with write permission can raise the alarm, because the alarm
 * stops all writes.
 */
function proposeWithinQuota(
  context: ServiceContext,
  call: UnaryCall<never>,
  change: RequestedWrite,
  cost: number,
  done: (outcome: ProposalOutcome) => void,
): void {
  const { member } = context
  const { operation } = change.requested
  if (isAllowed(context, change) && fitsQuota(member, cost)) {
    const put = change.requested.operation === 'put' ? change.requested.request : undefined
    member.propose(operation, change.encoded, done, change.caller, call, put)
    return
  }
  whenAllowed(context, call, change, (caller, encoded) => {
    if (fitsQuota(member, cost)) member.propose(operation, encoded, done, caller, call)
    else {
      member.raiseNoSpace()
      call.fail(failureOf('NO_SPACE'))
    }
  })
}

type TxnCall = UnaryCall<rpc.TxnResponseInit>

function serveTxn(
  context: ServiceContext,
  call: TxnCall,
  change: RequestedWrite & { readonly requested: { readonly request: rpc.TxnRequest } },
): void {
  const { member } = context
  const { request } = change.requested
  const refusal = checkTxnRequest(request, context.txnOpsMax)
  if (refusal !== undefined) {
    call.fail(failureOf(refusal))
    return
  }
  if (!isReadOnlyTxn(request)) {
    const done = replyWithOutcome(context, call)
    proposeWithinQuota(context, call, change, txnCost(request), done)
    return
  }
  const copy = rpc.TxnRequest.decode(change.encoded.slice())
  const respond = (): void => {
    const startedMs = member.nowMs()
    const fail = (failure: RpcFailure): void => {
      call.fail(failure)
      member.readEnded('readonlyTxn', false, startedMs, copy)
    }
    const refused = checkPermission(context, call, { operation: 'txn', request: copy })
    if (refused !== undefined) {
      fail(failureOf(refused))
      return
    }
    const { store } = member
    const read = store.readWithin(context.responseBudget.bytesMax, () => readTxn(store, copy))
    if (read === undefined) fail(TOO_LARGE)
    else if (read.kind === 'failed') fail(failureOf(read.code))
    else {
      call.reply({ ...read.response, header: member.header(read.result.revision) })
      member.readEnded('readonlyTxn', true, startedMs, copy)
    }
  }
  if (isSerializableTxn(request)) {
    respond()
    return
  }
  member.linearize((failure) => {
    if (failure === undefined) respond()
    else call.fail(failureOf(failure))
  })
}

/** With `physical`, the response waits until the rows are deleted from the backend. */
function serveCompaction(
  context: ServiceContext,
  request: rpc.CompactionRequest,
  call: UnaryCall<Encodable<typeof rpc.CompactionResponse>>,
  { encoded, caller }: { readonly encoded: Uint8Array; readonly caller: Caller },
): void {
  const { member } = context
  const at: Revision = request.revision
  const respond = replyWithOutcome(context, call)
  const isPhysical = request.physical
  const done = (outcome: ProposalOutcome): void => {
    if (outcome.kind === 'failed' || !isPhysical) respond(outcome)
    else member.whenCompacted(at, () => respond(outcome))
  }
  member.propose('compaction', encoded, done, caller, call)
}
