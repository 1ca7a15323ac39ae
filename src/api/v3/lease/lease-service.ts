import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import { passFailpoint } from '../../../base/fault-injection/failpoints.js'
import type { LeaseId } from '../../../base/ids.js'
import { outOfMemory } from '../../../net/grpc/call-failures.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { ATTACHED_KEY, LISTED_LEASE } from '../../../wire/lease-lists.js'
import * as rpc from '../../../wire/rpc.js'
import { checkKeysReadable, permissionSnapshot, proposeAllowed } from '../auth/permission-checks.js'
import { bidiStream, failureOf, replyWithOutcome, type ServiceContext, unary } from '../method.js'
import type { TimeToLiveOutcome } from '../served-member.js'
import { asChunkedList, ChunkedList } from './chunked-list.js'
import { KeepAliveStream } from './keep-alive-stream.js'

/** A list with more items, or with more bytes of keys, is encoded as the client reads it. */
const WHOLE_ITEMS_MAX = 1000
const WHOLE_KEY_BYTES_MAX = 64 * 1024
/** A reference to an item, and the header of a string that a follower has received, bytes. */
const REFERENCE_BYTES = 8
const STRING_BYTES = 24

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
      (call) => {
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
      (request, call) => serveTimeToLive(context, request, call),
    ),
    unary(
      context,
      '/etcdserverpb.Lease/LeaseLeases',
      {
        request: rpc.LeaseLeasesRequest,
        response: rpc.LeaseLeasesResponse,
        inChunks: asChunkedList,
      },
      (_request, call) => serveLeases(context, call),
    ),
  ]
}

function serveLeases(
  { member, memoryBudget }: ServiceContext,
  call: UnaryCall<Encodable<typeof rpc.LeaseLeasesResponse>>,
): void {
  const header = member.header(member.currentRevision)
  const items = member.leaseIds()
  if (items.length <= WHOLE_ITEMS_MAX) {
    call.reply({ header, leases: items.map((ID) => ({ ID })) })
    return
  }
  const start = rpc.LeaseLeasesResponse.encode({ header })
  const heldBytes = items.length * REFERENCE_BYTES
  replyWithList(
    call,
    ChunkedList.maybeCreate(memoryBudget, { start, items, heldBytes }, LISTED_LEASE),
  )
}

function replyWithList<Response>(call: UnaryCall<Response>, list: object | undefined): void {
  if (list === undefined) call.fail(outOfMemory('responses'))
  // The transport recognizes the list through `inChunks`.
  else call.reply(list as Response)
}

function replyWithKeys(
  { member, memoryBudget }: ServiceContext,
  call: UnaryCall<Encodable<typeof rpc.LeaseTimeToLiveResponse>>,
  fields: Encodable<typeof rpc.LeaseTimeToLiveResponse>,
  items: readonly string[],
): void {
  const keyBytes = items.reduce((sum, key) => sum + key.length, 0)
  if (items.length <= WHOLE_ITEMS_MAX && keyBytes <= WHOLE_KEY_BYTES_MAX) {
    call.reply({ ...fields, keys: items.map(bytesFromLatin1) })
    return
  }
  const start = rpc.LeaseTimeToLiveResponse.encode(fields)
  // A leader shares the strings with its lessor.
  const copiedBytes = member.isLeader ? 0 : keyBytes + items.length * STRING_BYTES
  const heldBytes = items.length * REFERENCE_BYTES + copiedBytes
  replyWithList(
    call,
    ChunkedList.maybeCreate(memoryBudget, { start, items, heldBytes }, ATTACHED_KEY),
  )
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
      replyWithKeys(context, call, { header, ID, TTL, grantedTTL }, keys)
    } else if (outcome.code === 'LEASE_NOT_FOUND') call.reply({ header, ID, TTL: -1 })
    else call.fail(failureOf(outcome.code))
  }
  const lookUp = (): void => member.leaseTimeToLive(ID, wantsKeys, respond)
  if (member.isLeader) passFailpoint('beforeLookupWhenLeaseTimeToLive', lookUp)
  else lookUp()
}
