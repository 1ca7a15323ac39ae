import { revision } from '../../../base/ids.js'
import { type ReadOnlyOutcome, ReadOnlyTxn } from '../../../core/mvcc/txn/read-only-txn.js'
import type { RpcFailure, UnaryCall } from '../../../ports/rpc.js'
import type { TxnRequest, TxnResponseInit } from '../../../wire/rpc.js'
import { checkPermission, clientOf, permissionSnapshot } from '../auth/permission-checks.js'
import { failureOf, type ServiceContext } from '../method.js'
import { ChunkedMessage } from './chunked-message.js'
import { completeResponse } from './deferred-response.js'

/**
 * Serves a read-only transaction at the current revision. A small one is served at once; a large
 * one in steps, with other requests served in between. `request` must own its bytes.
 */
export function serveReadOnlyTxn(
  context: ServiceContext,
  call: UnaryCall<TxnResponseInit>,
  request: TxnRequest,
): void {
  const { member, responseBudget } = context
  const { store } = member
  const startedMs = member.nowMs()
  const permissions = permissionSnapshot(member)
  const fail = (failure: RpcFailure): void => {
    call.fail(failure)
    member.readEnded('readonlyTxn', false, startedMs, request)
  }
  const reply = (response: TxnResponseInit): void => {
    if (permissions.haveChanged()) {
      if (response instanceof ChunkedMessage) response.close()
      fail(failureOf('AUTH_OLD_REVISION'))
      return
    }
    call.reply(response)
    member.readEnded('readonlyTxn', true, startedMs, request)
  }
  const respond = (outcome: ReadOnlyOutcome): void => {
    if (outcome.kind === 'failed') {
      fail(failureOf(outcome.code))
      return
    }
    const { response, deferred } = outcome
    const header = member.header(revision(outcome.revision))
    if (deferred === undefined) reply({ ...response, header })
    else {
      const incomplete = { store, response, header, deferred, isApplied: false }
      completeResponse(context, call, incomplete, (result) =>
        'status' in result ? fail(result) : reply(result),
      )
    }
  }
  const refusal = checkPermission(context, call, { operation: 'txn', request })
  if (refusal !== undefined) {
    fail(failureOf(refusal))
    return
  }
  const txn = new ReadOnlyTxn(store, request)
  let client: string | undefined
  const step = (): void => {
    const outcome = call.isCancelled ? undefined : txn.step()
    if (outcome === undefined && !call.isCancelled) {
      client ??= clientOf(context, call)
      responseBudget.scheduler.add(step, client)
      return
    }
    if (outcome !== undefined) respond(outcome)
    txn.close()
  }
  step()
}
