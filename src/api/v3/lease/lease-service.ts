import type { Sequence } from '../../../base/collections/sequence.js'
import type { ErrorCode } from '../../../base/errors.js'
import { passFailpoint } from '../../../base/fault-injection/failpoints.js'
import type { LeaseId } from '../../../base/ids.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import * as rpc from '../../../wire/rpc.js'
import { checkKeysReadable, permissionSnapshot, proposeAllowed } from '../auth/permission-checks.js'
import {
  bidiStream,
  failureOf,
  failWithoutSpace,
  replyWithOutcome,
  type ServiceContext,
  unary,
} from '../method.js'
import type { TimeToLiveOutcome } from '../served-member.js'
import { asChunkedList } from './chunked-list.js'
import { KeepAliveStream } from './keep-alive-stream.js'
import { LeaseLists } from './lease-lists.js'

/** The Lease service. */
export function leaseMethods(context: ServiceContext): RpcMethod[] {
  const { member } = context
  const lists = new LeaseLists(context)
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
          failWithoutSpace(context, call)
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
      (call) => {
        call.meter?.addStream('keep-alive')
        const stream = new KeepAliveStream(context, call)
        return context.movableStreams?.addKeepAlive(call, stream) ?? stream
      },
    ),
    unary(
      context,
      '/etcdserverpb.Lease/LeaseTimeToLive',
      {
        request: rpc.LeaseTimeToLiveRequest,
        response: rpc.LeaseTimeToLiveResponse,
        inChunks: asChunkedList,
      },
      (request, call) => serveTimeToLive(context, lists, request, call),
    ),
    unary(
      context,
      '/etcdserverpb.Lease/LeaseLeases',
      {
        request: rpc.LeaseLeasesRequest,
        response: rpc.LeaseLeasesResponse,
        inChunks: asChunkedList,
      },
      (_request, call) => lists.sendLeases(call),
    ),
  ]
}

/** Reports a lease's remaining TTL, and its keys if the caller may read all of them. */
function serveTimeToLive(
  context: ServiceContext,
  lists: LeaseLists,
  { ID, keys: wantsKeys }: rpc.LeaseTimeToLiveRequest,
  call: UnaryCall<Encodable<typeof rpc.LeaseTimeToLiveResponse>>,
): void {
  const { member } = context
  const permissions = permissionSnapshot(member)
  const check = (keys: Sequence<string>): ErrorCode | undefined =>
    wantsKeys && permissions.haveChanged()
      ? 'AUTH_OLD_REVISION'
      : checkKeysReadable(context, call, keys)
  const respond = (outcome: TimeToLiveOutcome): void => {
    const header = member.header(member.currentRevision)
    const refusal = check([])
    if (refusal !== undefined) call.fail(failureOf(refusal))
    else if (outcome.kind === 'found') {
      const { ttlSeconds: TTL, grantedTtlSeconds: grantedTTL } = outcome
      lists.sendKeys(call, { header, ID, TTL, grantedTTL }, outcome.keys, check)
    } else if (outcome.code === 'LEASE_NOT_FOUND') call.reply({ header, ID, TTL: -1 })
    else call.fail(failureOf(outcome.code))
  }
  const lookUp = (): void => member.leaseTimeToLive(ID, wantsKeys, respond)
  if (member.isLeader) passFailpoint('beforeLookupWhenLeaseTimeToLive', lookUp)
  else lookUp()
}
