import { proposeAllowed } from '../../../../src/api/v3/auth/permission-checks.js'
import { type ErrorCode, errors } from '../../../../src/base/errors.js'
import { leaseId } from '../../../../src/base/ids.js'
import { putCost, txnCost } from '../../../../src/core/apply/request-cost.js'
import { ANONYMOUS, type Caller } from '../../../../src/core/auth/authorize.js'
import { evaluateRange } from '../../../../src/core/mvcc/range/range-request.js'
import type { Member } from '../../../../src/member/member.js'
import type { ProposalOutcome } from '../../../../src/member/raft/pending-proposals.js'
import type { CallContext } from '../../../../src/ports/rpc.js'
import { openOperation } from '../../../../src/wire/raft-envelope.js'
import * as rpc from '../../../../src/wire/rpc.js'
import { OPEN_ACCESS } from '../../../api/v3/open-access.js'
import type { ClientOutcome, ClientRequest } from '../history.js'
import { describeResponse } from '../report/describe-response.js'
import { withDeferredReads } from './deferred-reads.js'
import type { ServedUser } from './session.js'

/** An authenticated user, as named in an entry's header. */
export function callerAt({ auth }: Member, username: string): Caller {
  return auth.isEnabled ? { username, authRevision: auth.revision } : ANONYMOUS
}

/**
 * Handles a request as the gRPC services do, without the wire format. No user means that the run
 * has none.
 */
export function serve(
  member: Member,
  request: ClientRequest,
  answer: (outcome: ClientOutcome) => void,
  user?: ServedUser,
): void {
  const fail = (code: ErrorCode): void => answer({ kind: 'failed', code })
  if (!member.isServing) fail('STOPPED')
  else if (request.kind === 'read') serveRead(member, request.request, answer, user)
  else if (member.isLearner) fail('LEARNER_RPC_NOT_SUPPORTED')
  else if (request.kind === 'renew')
    member.renewLease(leaseId(request.lease), (outcome) => {
      if (outcome.kind === 'renewed')
        answer({ kind: 'answered', revision: 0, response: `renewed${outcome.ttlSeconds}` })
      else fail(outcome.code)
    })
  else if (!member.hasCapacityFor(costOf(request))) {
    member.raiseNoSpace()
    fail('NO_SPACE')
  } else {
    const done = (outcome: ProposalOutcome): void => {
      if (outcome.kind === 'failed') fail(outcome.code)
      else
        answer({
          kind: 'answered',
          revision: outcome.revision,
          response: describeResponse(request.operation, withDeferredReads(member, outcome)),
        })
    }
    if (user === undefined) member.propose(request.operation, request.encoded, done)
    else proposeAs(member, request, user, done)
  }
}

/** Runs the service's own permission check first. */
function proposeAs(
  member: Member,
  { operation, encoded }: ClientRequest & { kind: 'write' },
  user: ServedUser,
  done: (outcome: ProposalOutcome) => void,
): void {
  const context = {
    member,
    access: { ...OPEN_ACCESS, authenticate: () => user.identify() },
  }
  const call = {
    ...NO_CALL,
    fail: ({ message }: { readonly message: string }) =>
      done({ kind: 'failed', code: codeOf(message) }),
  }
  const caller = user.identify()
  // The permission to compact does not depend on keys.
  if (operation === 'compaction') member.propose(operation, encoded, done)
  else if (typeof caller === 'string') done({ kind: 'failed', code: caller })
  else {
    const asked = openOperation(operation, encoded)
    proposeAllowed(context, call, { requested: asked, encoded, caller }, done)
  }
}

const codeOf = (message: string): ErrorCode =>
  (Object.keys(errors) as ErrorCode[]).find((code) => errors[code].message === message) ??
  'INTERNAL'

/** A call without caller information. */
export const NO_CALL: CallContext = {
  metadata: () => undefined,
  remoteAddress: '',
  peerCertificate: undefined,
  deadlineMs: Number.POSITIVE_INFINITY,
  isCancelled: false,
  onCancel: () => undefined,
}

/** The quota cost of a request, as the services compute it. */
function costOf({ operation, encoded }: ClientRequest & { kind: 'write' }): number {
  switch (operation) {
    case 'put':
      return putCost(rpc.PutRequest.decode(encoded))
    case 'txn':
      return txnCost(rpc.TxnRequest.decode(encoded)) || Number.NEGATIVE_INFINITY
    case 'leaseGrant':
      return 0
    default:
      return Number.NEGATIVE_INFINITY
  }
}

function serveRead(
  member: Member,
  request: rpc.RangeRequest,
  answer: (outcome: ClientOutcome) => void,
  user: ServedUser | undefined,
): void {
  const look = (): void => {
    const caller = user?.identify() ?? ANONYMOUS
    const refusal =
      typeof caller === 'string'
        ? caller
        : member.authorize(caller, { operation: 'range', request })
    if (refusal !== undefined) {
      answer({ kind: 'failed', code: refusal })
      return
    }
    const { store } = member
    const evaluation = evaluateRange(request, (query) => store.range(query))
    if (evaluation.kind === 'failed') answer({ kind: 'failed', code: evaluation.code })
    else {
      const response = describeResponse('read', evaluation.reply)
      if (user !== undefined)
        user.permissions.onGiven(member, user.username, response.match(/k\d\d(?==)/g) ?? [])
      answer({ kind: 'answered', revision: evaluation.revision, response })
    }
  }
  if (request.serializable) look()
  else if (member.isLearner) answer({ kind: 'failed', code: 'LEARNER_RPC_NOT_SUPPORTED' })
  else
    member.linearize((failure) => {
      if (failure === undefined) look()
      else answer({ kind: 'failed', code: failure })
    })
}
