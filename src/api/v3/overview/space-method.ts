import { bytesFromLatin1, latin1FromBytes } from '../../../base/bytes/latin1.js'
import { prefixEnd } from '../../../base/prefix-end.js'
import type { RpcMethod, UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { type SpacePart, SpaceRequest, SpaceResponse } from '../../../wire/overviewpb.js'
import { RangeRequest } from '../../../wire/rpc.js'
import { checkPermission, clientOf } from '../auth/permission-checks.js'
import { failureOf, unary } from '../method.js'
import type { ServiceContext } from '../service-context.js'
import { SpaceParts } from './space-parts.js'

/** Keys visited per task, which takes a fraction of a millisecond. */
const KEYS_PER_TASK = 500
/** Limits of one response. The caller may continue with another request. */
const RESPONSE_KEYS_MAX = 200_000
const RESPONSE_PARTS_MAX = 1000

/**
 * Reports the space that keys use, from the index without reading values. Other requests are served
 * between its tasks.
 */
export const spaceMethod = (context: ServiceContext): RpcMethod =>
  unary(
    context,
    '/overviewpb.Overview/Space',
    { request: SpaceRequest, response: SpaceResponse },
    (request, call) => survey(context, request, call),
    'allowed-on-learner',
  )

function survey(
  context: ServiceContext,
  { prefix, from }: Readonly<{ prefix: Uint8Array; from: Uint8Array }>,
  call: UnaryCall<Encodable<typeof SpaceResponse>>,
): void {
  const { member, responseBudget } = context
  const key = prefix.length === 0 ? new Uint8Array(1) : prefix.slice()
  const rangeEnd = prefix.length === 0 ? key : prefixEnd(prefix)
  const requested = { operation: 'range', request: RangeRequest.create({ key, rangeEnd }) } as const
  const begin = latin1FromBytes(prefix)
  const end = latin1FromBytes(rangeEnd)
  const parts = new SpaceParts(begin)
  const scheduler = responseBudget.scheduler.forClient(clientOf(context, call))
  const given = latin1FromBytes(from)
  let next: string | undefined = given > begin ? given : begin
  let keysLeft = RESPONSE_KEYS_MAX
  const work = (): void => {
    if (call.isCancelled) return
    // Since the last task, permissions may have been revoked or the MVCC store replaced.
    const refusal = member.isServing ? checkPermission(context, call, requested) : 'STOPPED'
    if (refusal !== undefined) {
      call.fail(failureOf(refusal))
      return
    }
    next = member.store.liveBytes.visit(next ?? begin, end, KEYS_PER_TASK, (name, bytes) =>
      parts.add(name, bytes),
    )
    keysLeft -= KEYS_PER_TASK
    if (next !== undefined && keysLeft > 0 && parts.size < RESPONSE_PARTS_MAX) scheduler.add(work)
    else call.reply({ parts: toRpcParts(parts), next: bytesFromLatin1(next ?? '') })
  }
  scheduler.add(work)
}

const toRpcParts = (parts: SpaceParts): readonly SpacePart[] =>
  parts.entries().map(([prefix, use]) => ({ ...use, prefix: bytesFromLatin1(prefix) }))
