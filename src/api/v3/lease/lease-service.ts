import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { passFailpoint } from '../../../base/fault-injection/failpoints.js'
import { type LeaseId, leaseId } from '../../../base/ids.js'
import type { RequestListener, RpcMethod, StreamCall, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import {
  checkKeysReadable,
  checkPermission,
  permissionSnapshot,
  proposeAllowed,
} from '../auth/permission-checks.js'
import { bidiStream, failureOf, replyWithOutcome, type ServiceContext, unary } from '../method.js'
import type { TimeToLiveOutcome } from '../served-member.js'

/** The Lease service. */
export function leaseMethods(context: ServiceContext): RpcMethod[] {
  const { member } = context
  return [
    unary(
      context,
      '/etcdserverpb.Lease/LeaseGrant',
      { request: rpc.LeaseGrantRequest, response: rpc.LeaseGrantResponse },
      (request, call, _bytes, caller) => {
        const ID: LeaseId = request.ID === 0n ? member.newLeaseId() : request.ID
        const encoded = rpc.LeaseGrantRequest.encode({ ID, TTL: request.TTL })
        if (!member.hasCapacityFor(0)) {
          member.raiseNoSpace()
          call.fail(failureOf('NO_SPACE'))
          return
        }
        member.propose('leaseGrant', encoded, replyWithOutcome(context, call), caller, call)
      },
    ),
    unary(
      context,
      '/etcdserverpb.Lease/LeaseRevoke',
      { request: rpc.LeaseRevokeRequest, response: rpc.LeaseRevokeResponse },
      (request, call, bytes, caller) => {
        const requested = { operation: 'leaseRevoke', request } as const
        const change = { requested, encoded: bytes, caller }
        proposeAllowed(context, call, change, replyWithOutcome(context, call))
      },
    ),
    bidiStream(
      context,
      '/etcdserverpb.Lease/LeaseKeepAlive',
      { request: rpc.LeaseKeepAliveRequest, response: rpc.LeaseKeepAliveResponse },
      (call) => renewals(context, call),
    ),
    unary(
      context,
      '/etcdserverpb.Lease/LeaseTimeToLive',
      { request: rpc.LeaseTimeToLiveRequest, response: rpc.LeaseTimeToLiveResponse },
      (request, call) => serveTimeToLive(context, request, call),
    ),
    unary(
      context,
      '/etcdserverpb.Lease/LeaseLeases',
      { request: rpc.LeaseLeasesRequest, response: rpc.LeaseLeasesResponse },
      (_request, call) =>
        call.reply({
          header: member.header(member.currentRevision),
          leases: member.leaseIds().map((ID) => ({ ID })),
        }),
    ),
  ]
}

/** Serves one keep-alive stream. After a half-close, it ends once all renewals have a response. */
function renewals(
  context: ServiceContext,
  call: StreamCall<Encodable<typeof rpc.LeaseKeepAliveResponse>>,
): RequestListener<rpc.LeaseKeepAliveRequest> {
  const { member } = context
  let waiting = 0
  let isHalfClosed = false
  const endWhenIdle = (): void => {
    if (isHalfClosed && waiting === 0) call.end()
  }
  return {
    onRequest: (request) => {
      const requested = { operation: 'leaseKeepAlive', request } as const
      const refusal = checkPermission(context, call, requested)
      if (refusal !== undefined) {
        call.fail(failureOf(refusal))
        return
      }
      const ID = leaseId(request.ID)
      const header = member.header(member.currentRevision)
      waiting++
      member.renewLease(ID, (outcome) => {
        waiting--
        if (outcome.kind === 'failed' && outcome.code !== 'LEASE_NOT_FOUND') {
          call.fail(failureOf(outcome.code))
          return
        }
        // A missing lease is not an error here: its TTL is 0.
        call.send({ header, ID, TTL: outcome.kind === 'failed' ? 0 : outcome.ttlSeconds })
        endWhenIdle()
      })
    },
    onRequestsEnd: () => {
      isHalfClosed = true
      endWhenIdle()
    },
  }
}

/** Reports a lease's remaining TTL, and its keys if the caller may read all of them. */
function serveTimeToLive(
  context: ServiceContext,
  { ID, keys: wantsKeys }: rpc.LeaseTimeToLiveRequest,
  call: UnaryCall<Encodable<typeof rpc.LeaseTimeToLiveResponse>>,
): void {
  const { member } = context
  const permissions = permissionSnapshot(member)
  const respond = (outcome: TimeToLiveOutcome): void => {
    const header = member.header(member.currentRevision)
    const keys = outcome.kind === 'found' ? outcome.keys : []
    const isOutdated = wantsKeys && permissions.haveChanged()
    const refusal = isOutdated ? 'AUTH_OLD_REVISION' : checkKeysReadable(context, call, keys)
    if (refusal !== undefined) call.fail(failureOf(refusal))
    else if (outcome.kind === 'found') {
      const { ttlSeconds: TTL, grantedTtlSeconds: grantedTTL } = outcome
      call.reply({ header, ID, TTL, grantedTTL, keys: keys.map(bytesFromLatin1) })
    } else if (outcome.code === 'LEASE_NOT_FOUND') call.reply({ header, ID, TTL: -1 })
    else call.fail(failureOf(outcome.code))
  }
  const lookUp = (): void => member.leaseTimeToLive(ID, wantsKeys, respond)
  if (member.isLeader) passFailpoint('beforeLookupWhenLeaseTimeToLive', lookUp)
  else lookUp()
}
