/**
 * The queue behind locks and elections, as etcd's clients form it: a key for each lease below
 * `name/`. The oldest key has the lock or leads; the others wait for those before them.
 */
import { type LeaseId, leaseId, revision } from '../base/ids.js'
import { prefixEnd } from '../base/prefix-end.js'
import type { KeyValue } from '../wire/mvccpb.js'
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  type ResponseHeader,
  TxnRequest,
} from '../wire/rpc.js'
import type { CallOptions } from './calls.js'
import type { EtcdClient } from './client.js'
import { METHODS } from './methods.js'

/** How a caller waits. */
export type Waiting = Pick<CallOptions, 'signal' | 'timeoutMs'>

/** A place in a queue. */
export interface Place {
  readonly client: EtcdClient
  /** What all keys of the queue begin with. */
  readonly prefix: Uint8Array
  readonly key: Uint8Array
  readonly lease: LeaseId
  /** The revision that made the key: another key of the same name is another place. */
  readonly createdAt: number
  /** The store when the place was taken. */
  readonly header: ResponseHeader | undefined
  /** Whether no one was before it. */
  readonly isFirst: boolean
  /** What the key held, when the lease was in the queue before. */
  readonly earlierValue: Uint8Array | undefined
}

const SLASH = Buffer.from('/')

export const prefixOf = (name: Uint8Array): Uint8Array => Buffer.concat([name, SLASH])

/** The oldest key of a queue alone. */
export const firstOf = (prefix: Uint8Array): RangeRequest =>
  RangeRequest.create({
    key: prefix,
    rangeEnd: prefixEnd(prefix),
    limit: 1,
    sortTarget: 'CREATE',
    sortOrder: 'ASCEND',
  })

const isStill = ({ key, createdAt }: Pick<Place, 'key' | 'createdAt'>): Compare =>
  Compare.create({ key, target: 'CREATE', createRevision: revision(createdAt) })

/** Takes the place of a lease in the queue of `name`, or finds that it has one. */
export async function takePlace(
  client: EtcdClient,
  wanted: Readonly<{ name: Uint8Array; lease: bigint; value: Uint8Array }>,
  waiting: Waiting = {},
): Promise<Place> {
  const prefix = prefixOf(wanted.name)
  const lease = leaseId(wanted.lease)
  const key = Buffer.concat([prefix, Buffer.from(lease.toString(16))])
  const put = PutRequest.create({ key, value: wanted.value, lease })
  const first = RequestOp.create({ requestRange: firstOf(prefix) })
  const { succeeded, header, responses } = await client.call(
    METHODS.txn,
    TxnRequest.create({
      compare: [isStill({ key, createdAt: 0 })],
      success: [RequestOp.create({ requestPut: put }), first],
      failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) }), first],
    }),
    waiting,
  )
  const earlier = succeeded ? undefined : responses[0]?.responseRange?.kvs[0]
  const createdAt = earlier?.createRevision ?? header?.revision ?? 0
  const isFirst = responses[1]?.responseRange?.kvs[0]?.createRevision === createdAt
  return { client, prefix, key, lease, createdAt, header, isFirst, earlierValue: earlier?.value }
}

/**
 * Resolves once no key of the queue is older than the own one, with what that holds then; undefined
 * when the place was lost meanwhile, as when its lease has ended.
 */
export async function waitForTurn(
  place: Place,
  waiting: Waiting = {},
): Promise<KeyValue | undefined> {
  const { client, prefix, key, createdAt } = place
  for (;;) {
    waiting.signal?.throwIfAborted()
    // The youngest of those before: one deletion wakes one caller.
    const before = RangeRequest.create({
      ...firstOf(prefix),
      sortOrder: 'DESCEND',
      maxCreateRevision: revision(createdAt - 1),
    })
    const { header, kvs } = await client.call(METHODS.range, before, waiting)
    const [ahead] = kvs
    if (ahead === undefined) break
    await untilDeleted(client, ahead.key, (header?.revision ?? 0) + 1, waiting.signal)
  }
  const { kvs } = await client.call(METHODS.range, RangeRequest.create({ key }), waiting)
  return kvs[0]?.createRevision === createdAt ? kvs[0] : undefined
}

/** Ends early when the watch does: the caller looks again. */
async function untilDeleted(
  client: EtcdClient,
  key: Uint8Array,
  from: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const request = { key, startRevision: revision(from), filters: ['NOPUT'] } as const
  for await (const { events, canceled } of client.watch(request, signal ? { signal } : {})) {
    if (canceled || events.length > 0) return
  }
}

/** Gives the place up, if it is still the same. */
export async function leavePlace(place: Place, waiting: Waiting = {}): Promise<void> {
  const requestDeleteRange = DeleteRangeRequest.create({ key: place.key })
  const success = [RequestOp.create({ requestDeleteRange })]
  const request = TxnRequest.create({ compare: [isStill(place)], success })
  await place.client.call(METHODS.txn, request, waiting)
}

/** Changes what the key of a place holds; false when the place is not there any more. */
export async function changeValue(
  place: Place,
  value: Uint8Array,
  waiting: Waiting = {},
): Promise<boolean> {
  const { client, key, lease } = place
  const success = [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })]
  const request = TxnRequest.create({ compare: [isStill(place)], success })
  return (await client.call(METHODS.txn, request, waiting)).succeeded
}
