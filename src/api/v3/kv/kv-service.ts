import type { ErrorCode } from '../../../base/errors.js'
import type { Revision } from '../../../base/ids.js'
import { putCost, txnCost } from '../../../core/apply/request-cost.js'
import { checkRangeRequest, queryOf } from '../../../core/mvcc/range/range-request.js'
import {
  checkDeleteRangeRequest,
  checkPutRequest,
  checkTxnRequest,
} from '../../../core/mvcc/txn/txn-checks.js'
import { checkTxnLimits } from '../../../core/mvcc/txn/txn-limits.js'
import { isReadOnlyTxn, isSerializableTxn } from '../../../core/mvcc/txn/txn-request.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import { ClientTxnRequest } from '../../../wire/client-txn.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import type { Caller } from '../access.js'
import {
  isAllowed,
  proposeAllowed,
  type RequestedWrite,
  whenAllowed,
} from '../auth/permission-checks.js'
import { failureOfRead, failureWithoutEffect } from '../failures.js'
import {
  failureOf,
  failWithoutSpace,
  linearizeRead,
  replyWithOutcome,
  type ServiceContext,
  unary,
} from '../method.js'
import type { ProposalOutcome } from '../served-member.js'
import { asChunkedMessage } from './chunked-message.js'
import { completeResponse, type WriteResponse } from './deferred-response.js'
import { rangeInParts } from './large-range.js'
import { checkLargeTxn, isLargeTxn } from './large-txn.js'
import { failRange, serveRange } from './range.js'
import { serveReadOnlyTxn } from './read-only-txn.js'

/** Heap size of one decoded comparison or range of a transaction, without its keys. */
const DECODED_OPERATION_BYTES = 400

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
        inChunks: asChunkedMessage,
      },
      (request, call, bytes) => {
        const refusal = checkRangeRequest(request)
        if (refusal !== undefined) {
          call.fail(failureOf(refusal))
          return
        }
        if (!request.serializable && member.isLearner) {
          call.fail(failureWithoutEffect(call, 'LEARNER_RPC_NOT_SUPPORTED'))
          return
        }
        const requested = { request, query: queryOf(request), call, startedMs: member.nowMs() }
        if (request.serializable) serveRange(context, requested)
        else {
          linearizeRead(
            context,
            (failure) => {
              if (failure === undefined) serveRange(context, requested)
              else failRange(context, requested, failureOf(failure))
            },
            requested.startedMs,
            bytes.length,
          )
        }
      },
      'allowed-on-learner',
    ),
    unary(
      context,
      '/etcdserverpb.KV/Put',
      { request: rpc.PutRequest, response: rpc.PutResponse, inChunks: asChunkedMessage },
      (request, call, bytes, caller) => {
        const refusal = checkPutRequest(request)
        if (refusal !== undefined) call.fail(failureOf(refusal))
        else {
          const done = (outcome: ProposalOutcome): void => {
            if (outcome.kind === 'failed' || outcome.deferred !== undefined) {
              replyToWrite(context, call)(outcome)
            } else {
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
      {
        request: rpc.DeleteRangeRequest,
        response: rpc.DeleteRangeResponse,
        inChunks: asChunkedMessage,
      },
      (request, call, bytes, caller) => {
        const refusal = checkDeleteRangeRequest(request)
        if (refusal !== undefined) {
          call.fail(failureOf(refusal))
          return
        }
        const requested = { operation: 'deleteRange', request } as const
        const change = { requested, encoded: bytes, caller }
        proposeAllowed(context, call, change, replyToWrite(context, call))
      },
    ),
    unary(
      context,
      '/etcdserverpb.KV/Txn',
      { request: ClientTxnRequest, response: rpc.TxnResponse, inChunks: asChunkedMessage },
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
      failWithoutSpace(context, call)
    }
  })
}

/** Returns a callback that responds to a write, in chunks if its reads were deferred. */
function replyToWrite(
  context: ServiceContext,
  call: UnaryCall<Pick<rpc.TxnResponseInit, 'header'>>,
): (outcome: ProposalOutcome) => void {
  const { member } = context
  return (outcome) => {
    if (outcome.kind === 'failed' || outcome.deferred === undefined) {
      replyWithOutcome(context, call)(outcome)
      return
    }
    const { deferred } = outcome
    const response = outcome.response as WriteResponse
    const header = member.header(outcome.revision)
    const incomplete = { store: member.store, response, header, deferred, isApplied: true }
    completeResponse(context, call, incomplete, (result) =>
      'status' in result ? call.fail(result) : call.reply(result),
    )
  }
}

type TxnCall = UnaryCall<rpc.TxnResponseInit>

type RequestedTxn = RequestedWrite & { readonly requested: { readonly request: rpc.TxnRequest } }

function serveTxn(context: ServiceContext, call: TxnCall, change: RequestedTxn): void {
  if (isLargeTxn(change.requested.request)) {
    serveLargeTxn(context, call, change.encoded, change.caller)
    return
  }
  const refusal = checkTxnRequest(change.requested.request, context.txnOpsMax)
  if (refusal === undefined) serveValidTxn(context, call, change)
  else call.fail(failureOf(refusal))
}

function serveLargeTxn(
  context: ServiceContext,
  call: TxnCall,
  bytes: Uint8Array,
  caller: Caller,
): void {
  checkLargeTxn(context, call, bytes, (outcome) => {
    if (typeof outcome === 'string') call.fail(failureOf(outcome))
    else {
      const { request, encoded } = outcome
      serveValidTxn(context, call, { requested: { operation: 'txn', request }, encoded, caller })
    }
  })
}

function serveValidTxn(context: ServiceContext, call: TxnCall, change: RequestedTxn): void {
  const { request } = change.requested
  if (!isReadOnlyTxn(request)) {
    const excess = checkTxnLimits(request, context.member.store, context.requestBytesMax)
    if (excess !== undefined) {
      // The error reveals the size of stored data, so the permission check comes first.
      whenAllowed(context, call, change, () => call.fail(failureOf(excess)))
    } else proposeWithinQuota(context, call, change, txnCost(request), replyToWrite(context, call))
    return
  }
  const copy = rpc.TxnRequest.decode(change.encoded.slice())
  if (isSerializableTxn(request)) {
    serveReadOnlyTxn(context, call, copy)
    return
  }
  const onLinearized = (failure: ErrorCode | undefined): void => {
    if (failure === undefined) serveReadOnlyTxn(context, call, copy)
    else call.fail(failureOfRead(call, failure))
  }
  const operationCount = copy.compare.length + copy.success.length + copy.failure.length
  const retainedBytes = change.encoded.length + operationCount * DECODED_OPERATION_BYTES
  linearizeRead(context, onLinearized, undefined, retainedBytes)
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
