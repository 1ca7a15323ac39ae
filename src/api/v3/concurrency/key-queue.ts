/**
 * The queue behind locks and elections, as etcd's clients build it: one key per lease below
 * `name/`. The oldest key holds the lock or leads; each other key waits for its predecessors.
 *
 * A client that gives up a call and retries it has several calls for one key, which may run in any
 * order. A failed call therefore deletes the key only if no other call has written it since, and a
 * call succeeds only if its own write is the last one.
 */

import { bytesFromLatin1, latin1FromBytes } from '../../../base/bytes/latin1.js'
import { type LeaseId, nextRevision, type Revision, revision } from '../../../base/ids.js'
import * as rpc from '../../../wire/rpc.js'
import type { DelegatedCalls } from './delegated-calls.js'

/** A waiter's key in a queue. */
export interface QueueKey {
  readonly key: Uint8Array
  /** The create revision, which distinguishes the key from a recreated one of the same name. */
  readonly created: Revision
}

/** A queue key, and the state of the queue when it was enqueued. */
interface EnqueuedKey extends QueueKey {
  readonly header: rpc.ResponseHeader | undefined
  readonly lease: LeaseId
  /** The value that this call sets; undefined = it keeps the value of an existing key. */
  readonly value: Uint8Array | undefined
  /** The revision at which this call wrote the key. */
  readonly written: Revision
  readonly isFirst: boolean
}

/** The key range of a queue. */
export function keysOf(name: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  const text = latin1FromBytes(name)
  // '0' follows '/'.
  return { key: bytesFromLatin1(`${text}/`), rangeEnd: bytesFromLatin1(`${text}0`) }
}

/** A range request for the oldest key. */
export const firstOf = (name: Uint8Array): rpc.RangeRequest =>
  rpc.RangeRequest.create({
    ...keysOf(name),
    limit: 1,
    sortTarget: 'CREATE',
    sortOrder: 'ASCEND',
  })

/** A comparison that holds while the key has the same create revision. */
export const isSameKey = ({ key, created }: QueueKey): rpc.Compare =>
  rpc.Compare.create({ key, target: 'CREATE', result: 'EQUAL', createRevision: created })

/** Creates the lease's key in a queue, or adopts its existing key. */
export async function enqueue(
  calls: DelegatedCalls,
  name: Uint8Array,
  lease: LeaseId,
  value?: Uint8Array,
): Promise<EnqueuedKey> {
  const key = bytesFromLatin1(`${latin1FromBytes(name)}/${lease.toString(16)}`)
  const put = rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key, value, lease }) })
  const get = rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create({ key }) })
  const response = await calls.txnToCompletion({
    compare: [isSameKey({ key, created: revision(0) })],
    success: [put, rpc.RequestOp.create({ requestRange: firstOf(name) })],
    failure: [get],
  })
  const earlier = response.succeeded ? undefined : response.responses[0]?.responseRange?.kvs[0]
  const created = earlier?.createRevision ?? response.header?.revision ?? revision(0)
  const wanted = { key, created, lease, value }
  if (earlier === undefined) return enqueuedBy(response, wanted)
  // The write is a second request, so that a call whose client has left meanwhile skips it.
  return (await adopt(calls, name, wanted)) ?? enqueue(calls, name, lease, value)
}

type WantedKey = Pick<EnqueuedKey, 'key' | 'created' | 'lease' | 'value'>

/** Writes an existing key, so that no other call deletes it. Undefined if the key is gone. */
async function adopt(
  calls: DelegatedCalls,
  name: Uint8Array,
  wanted: WantedKey,
): Promise<EnqueuedKey | undefined> {
  const { key, lease, value } = wanted
  const requestPut = rpc.PutRequest.create({ key, lease, value, ignoreValue: value === undefined })
  const response = await calls.txnToCompletion({
    compare: [isSameKey(wanted)],
    success: [
      rpc.RequestOp.create({ requestPut }),
      rpc.RequestOp.create({ requestRange: firstOf(name) }),
    ],
  })
  return response.succeeded ? enqueuedBy(response, wanted) : undefined
}

/** The result of a transaction that has put the key, and then read the oldest key. */
function enqueuedBy({ header, responses }: rpc.TxnResponse, wanted: WantedKey): EnqueuedKey {
  const isFirst = responses[1]?.responseRange?.kvs[0]?.createRevision === wanted.created
  return { ...wanted, header, written: header?.revision ?? wanted.created, isFirst }
}

/**
 * Waits until the key is the oldest. On cancellation or error, deletes the key, unless another call
 * may have returned it. Resolves to `undefined` if the key was lost in the meantime, for example
 * because its lease expired.
 */
export async function waitUntilFirst(
  calls: DelegatedCalls,
  name: Uint8Array,
  queueKey: EnqueuedKey,
): Promise<{ readonly header: rpc.ResponseHeader | undefined } | undefined> {
  const { key, created, written, isFirst } = queueKey
  // A caller that left while its key was being created leaves no key behind. An adopted key that is
  // first stays, because its caller may hold the lock through another call.
  if (isFirst && (written !== created || !calls.isCancelled)) return queueKey
  try {
    await waitForEarlier(calls, name, created)
    const { header, kvs } = await calls.range({ key })
    if (kvs[0]?.createRevision !== created) return undefined
    return kvs[0].modRevision === written ? { header } : await adopt(calls, name, queueKey)
  } catch (error) {
    const isOwn = rpc.Compare.create({ key, target: 'MOD', result: 'EQUAL', modRevision: written })
    // If this fails for lack of a leader, the key stays until its lease expires.
    await calls.detachedTxn(removalOf(key, isOwn)).catch(() => undefined)
    throw error
  }
}

/** Deletes the key, unless it was recreated. */
export function dequeue(calls: DelegatedCalls, queueKey: QueueKey): Promise<rpc.TxnResponse> {
  return calls.txn(removalOf(queueKey.key, isSameKey(queueKey)))
}

function removalOf(key: Uint8Array, condition: rpc.Compare): rpc.TxnRequestInit {
  const requestDeleteRange = rpc.DeleteRangeRequest.create({ key })
  const success = [rpc.RequestOp.create({ requestDeleteRange })]
  return { compare: [condition], success }
}

async function waitForEarlier(
  calls: DelegatedCalls,
  name: Uint8Array,
  own: Revision,
): Promise<void> {
  for (;;) {
    // Watch only the direct predecessor, so that one deletion wakes one waiter.
    const { header, kvs } = await calls.range({
      ...keysOf(name),
      limit: 1,
      sortTarget: 'CREATE',
      sortOrder: 'DESCEND',
      maxCreateRevision: revision(own - 1),
    })
    const [before] = kvs
    if (before === undefined || header === undefined) return
    await waitForDeletion(calls, before.key, nextRevision(header.revision))
  }
}

/** Also returns if the watch ends early; the caller then checks again. */
async function waitForDeletion(
  calls: DelegatedCalls,
  key: Uint8Array,
  startRevision: Revision,
): Promise<void> {
  for await (const { events } of calls.watch({ key, startRevision, filters: ['NOPUT'] })) {
    if (events.length > 0) return
  }
}
