/**
 * The queue behind locks and elections, as etcd's clients build it: one key per lease below
 * `name/`. The oldest key holds the lock or leads; each other key waits for its predecessors.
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
  /** The revision at which this call wrote the key; undefined if it found its key first in line. */
  readonly written: Revision | undefined
  /** The key's value, if this call did not write the key. */
  readonly earlierValue: Uint8Array | undefined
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

/**
 * Creates the lease's key in a queue, or finds its existing key. An existing key that has to wait
 * is written again, so that an earlier call, which its caller has given up, does not delete it.
 */
export async function enqueue(
  calls: DelegatedCalls,
  name: Uint8Array,
  lease: LeaseId,
  value?: Uint8Array,
): Promise<EnqueuedKey> {
  const key = bytesFromLatin1(`${latin1FromBytes(name)}/${lease.toString(16)}`)
  const put = rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key, value, lease }) })
  const get = rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create({ key }) })
  const first = rpc.RequestOp.create({ requestRange: firstOf(name) })
  const { succeeded, header, responses } = await calls.txnToCompletion({
    compare: [isSameKey({ key, created: revision(0) })],
    success: [put, first],
    failure: [get, first],
  })
  const earlier = succeeded ? undefined : responses[0]?.responseRange?.kvs[0]
  const created = earlier?.createRevision ?? header?.revision ?? revision(0)
  const isFirst = responses[1]?.responseRange?.kvs[0]?.createRevision === created
  const found = { key, created, header, isFirst, earlierValue: undefined }
  if (earlier === undefined) return { ...found, written: created }
  if (isFirst) return { ...found, written: undefined, earlierValue: earlier.value }
  const requestPut = rpc.PutRequest.create({ key, value: value ?? earlier.value, lease })
  const success = [rpc.RequestOp.create({ requestPut })]
  const rewrite = await calls.detachedTxn({ compare: [isSameKey(found)], success })
  if (rewrite.succeeded) return { ...found, written: rewrite.header?.revision ?? created }
  return enqueue(calls, name, lease, value)
}

/**
 * Waits until the key is the oldest. On cancellation or error, deletes the key, unless a later call
 * has written it. Resolves to `undefined` if the key was lost in the meantime, for example because
 * its lease expired.
 */
export async function waitUntilFirst(
  calls: DelegatedCalls,
  name: Uint8Array,
  queueKey: EnqueuedKey,
): Promise<{ readonly header: rpc.ResponseHeader | undefined } | undefined> {
  const { key, written } = queueKey
  // A caller that left while its key was being put leaves no key behind.
  if (written === undefined || (queueKey.isFirst && !calls.isCancelled)) return queueKey
  try {
    await waitForEarlier(calls, name, queueKey.created)
    const { header, kvs } = await calls.range({ key })
    return kvs[0]?.createRevision === queueKey.created ? { header } : undefined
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
