/**
 * The queue behind locks and elections, compatible with etcd's clients: one key per lease below
 * `name/`. The oldest key holds the lock or leads. Each other key waits for its predecessor.
 */
import { type LeaseId, leaseId, revision } from '../../base/ids.js'
import { prefixEnd } from '../../base/prefix-end.js'
import type { KeyValue } from '../../wire/mvccpb.js'
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  type ResponseHeader,
  TxnRequest,
} from '../../wire/rpc.js'
import type { CallOptions } from '../calls.js'
import type { CoreClient } from '../client.js'
import { METHODS } from '../methods.js'
import { FAILOVER } from '../watch/watch.js'

/** The timeout and cancellation of a wait. */
export type WaitOptions = Pick<CallOptions, 'signal' | 'timeoutMs'>

/** The key of one waiter in a queue. */
export interface WaiterKey {
  readonly client: CoreClient
  /** The prefix of all keys of the queue. */
  readonly prefix: Uint8Array
  readonly key: Uint8Array
  readonly lease: LeaseId
  /** The key's create revision. A recreated key of the same name is a different waiter. */
  readonly createdAt: number
  /** The response header of the transaction that joined the queue. */
  readonly header: ResponseHeader | undefined
  /** Whether the key was the oldest when it was created. */
  readonly isFirst: boolean
  /** The key's value, if the lease was already in the queue. */
  readonly earlierValue: Uint8Array | undefined
}

const SLASH = Buffer.from('/')

export const prefixOf = (name: Uint8Array): Uint8Array => Buffer.concat([name, SLASH])

/** The key of a lease in the queue of `name`. */
export const keyOf = (name: Uint8Array, lease: bigint): Uint8Array =>
  Buffer.concat([prefixOf(name), Buffer.from(lease.toString(16))])

/** A range request for the oldest key of a queue. */
export const firstOf = (prefix: Uint8Array): RangeRequest =>
  RangeRequest.create({
    key: prefix,
    rangeEnd: prefixEnd(prefix),
    limit: 1,
    sortTarget: 'CREATE',
    sortOrder: 'ASCEND',
  })

const isStill = ({ key, createdAt }: Pick<WaiterKey, 'key' | 'createdAt'>): Compare =>
  Compare.create({ key, target: 'CREATE', createRevision: revision(createdAt) })

/** Adds a key for the lease to the queue of `name`, or finds its existing key. */
export async function joinQueue(
  client: CoreClient,
  wanted: Readonly<{ name: Uint8Array; lease: bigint; value: Uint8Array }>,
  options: WaitOptions = {},
): Promise<WaiterKey> {
  const prefix = prefixOf(wanted.name)
  const lease = leaseId(wanted.lease)
  const key = keyOf(wanted.name, lease)
  const put = PutRequest.create({ key, value: wanted.value, lease })
  const first = RequestOp.create({ requestRange: firstOf(prefix) })
  const { succeeded, header, responses } = await client.call(
    METHODS.txn,
    TxnRequest.create({
      compare: [isStill({ key, createdAt: 0 })],
      success: [RequestOp.create({ requestPut: put }), first],
      failure: [RequestOp.create({ requestRange: RangeRequest.create({ key }) }), first],
    }),
    options,
  )
  const earlier = succeeded ? undefined : responses[0]?.responseRange?.kvs[0]
  const createdAt = earlier?.createRevision ?? header?.revision ?? 0
  const isFirst = responses[1]?.responseRange?.kvs[0]?.createRevision === createdAt
  return { client, prefix, key, lease, createdAt, header, isFirst, earlierValue: earlier?.value }
}

/**
 * Resolves with the waiter's entry once no older key is left. Resolves with undefined if the key
 * was deleted meanwhile, for example because its lease expired.
 */
export async function waitUntilFirst(
  waiter: WaiterKey,
  options: WaitOptions = {},
): Promise<KeyValue | undefined> {
  const { client, prefix, key, createdAt } = waiter
  for (;;) {
    options.signal?.throwIfAborted()
    // Watch only the immediate predecessor, so that one deletion wakes one waiter.
    const before = RangeRequest.create({
      ...firstOf(prefix),
      sortOrder: 'DESCEND',
      maxCreateRevision: revision(createdAt - 1),
    })
    const { header, kvs } = await client.call(METHODS.range, before, options)
    const [ahead] = kvs
    if (ahead === undefined) break
    await untilEvent(client, ahead.key, 'DELETE', (header?.revision ?? 0) + 1, options.signal)
  }
  const { kvs } = await client.call(METHODS.range, RangeRequest.create({ key }), options)
  return kvs[0]?.createRevision === createdAt ? kvs[0] : undefined
}

/** Waits for an event of a key. Returns early if the watch ends, so the caller must check again. */
export async function untilEvent(
  client: CoreClient,
  key: Uint8Array,
  type: 'PUT' | 'DELETE',
  from: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const filters = [type === 'PUT' ? 'NODELETE' : 'NOPUT'] as const
  const request = { key, startRevision: revision(from), filters }
  const options = signal === undefined ? FAILOVER : { ...FAILOVER, signal }
  for await (const { events, canceled } of client.watch(request, options)) {
    if (canceled || events.length > 0) return
  }
}

/** Deletes the waiter's key, unless it has been recreated since. */
export async function leaveQueue(
  waiter: Pick<WaiterKey, 'client' | 'key' | 'createdAt'>,
  options: WaitOptions = {},
): Promise<void> {
  const requestDeleteRange = DeleteRangeRequest.create({ key: waiter.key })
  const success = [RequestOp.create({ requestDeleteRange })]
  const request = TxnRequest.create({ compare: [isStill(waiter)], success })
  await waiter.client.call(METHODS.txn, request, options)
}

/** Changes the value of the waiter's key. Returns false if the key is gone. */
export async function changeValue(
  waiter: WaiterKey,
  value: Uint8Array,
  options: WaitOptions = {},
): Promise<boolean> {
  const { client, key, lease } = waiter
  const success = [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })]
  const request = TxnRequest.create({ compare: [isStill(waiter)], success })
  return (await client.call(METHODS.txn, request, options)).succeeded
}
