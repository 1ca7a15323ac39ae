/**
 * The queue behind locks and elections, as etcd's clients form it: a key for each lease below
 * `name/`. The oldest key has the lock or leads; the others wait for those before them.
 */
import { type LeaseId, nextRevision, type Revision, revision } from '../../base/ids.js'
import { bytesFromLatin1, latin1FromBytes } from '../../base/latin1.js'
import * as rpc from '../../wire/rpc.js'
import type { ClientCalls } from './client-calls.js'

/** A place in a queue. */
export interface Place {
  readonly key: Uint8Array
  /** The revision that created the key: another of the same name is another place. */
  readonly created: Revision
}

/** A place, and what was seen when it was taken. */
export interface TakenPlace extends Place {
  readonly header: rpc.ResponseHeader | undefined
  /** What the key holds, if it was there before. */
  readonly earlierValue: Uint8Array | undefined
  readonly isFirst: boolean
}

/** All keys of a queue. */
export function keysOf(name: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  const text = latin1FromBytes(name)
  // '0' follows '/'.
  return { key: bytesFromLatin1(`${text}/`), rangeEnd: bytesFromLatin1(`${text}0`) }
}

/** The range of the oldest key alone. */
export const firstOf = (name: Uint8Array): rpc.RangeRequest =>
  rpc.RangeRequest.create({
    ...keysOf(name),
    limit: 1,
    sortTarget: 'CREATE',
    sortOrder: 'ASCEND',
  })

/** Whether the key is still the one that was created then. */
export const isStill = ({ key, created }: Place): rpc.Compare =>
  rpc.Compare.create({ key, target: 'CREATE', result: 'EQUAL', createRevision: created })

/** Takes the lease's place in a queue, or finds that it has one. */
export async function takePlace(
  calls: ClientCalls,
  name: Uint8Array,
  lease: LeaseId,
  value?: Uint8Array,
): Promise<TakenPlace> {
  const key = bytesFromLatin1(`${latin1FromBytes(name)}/${lease.toString(16)}`)
  const put = rpc.RequestOp.create({ requestPut: rpc.PutRequest.create({ key, value, lease }) })
  const get = rpc.RequestOp.create({ requestRange: rpc.RangeRequest.create({ key }) })
  const first = rpc.RequestOp.create({ requestRange: firstOf(name) })
  const { succeeded, header, responses } = await calls.txnToCompletion({
    compare: [isStill({ key, created: revision(0) })],
    success: [put, first],
    failure: [get, first],
  })
  const earlier = succeeded ? undefined : responses[0]?.responseRange?.kvs[0]
  const created = earlier?.createRevision ?? header?.revision ?? revision(0)
  const isFirst = responses[1]?.responseRange?.kvs[0]?.createRevision === created
  return { key, created, header, earlierValue: earlier?.value, isFirst }
}

/**
 * Waits until the place is the first. Who cancels, or cannot wait on, leaves the queue. Resolves to
 * undefined when the place was lost meanwhile, as when its lease expired.
 */
export async function waitForTurn(
  calls: ClientCalls,
  name: Uint8Array,
  place: TakenPlace,
): Promise<{ readonly header: rpc.ResponseHeader | undefined } | undefined> {
  // A caller that left while its key was being put leaves no key behind.
  const isAbandoned = calls.isCancelled && place.earlierValue === undefined
  if (place.isFirst && !isAbandoned) return place
  try {
    await waitForEarlier(calls, name, place.created)
    const { header, kvs } = await calls.range({ key: place.key })
    return kvs[0]?.createRevision === place.created ? { header } : undefined
  } catch (error) {
    // Without a leader the key stays until its lease ends.
    await calls.cleanupTxn(removalOf(place)).catch(() => undefined)
    throw error
  }
}

/** Gives the place up, if it is still the same. */
export function leave(calls: ClientCalls, place: Place): Promise<rpc.TxnResponse> {
  return calls.txn(removalOf(place))
}

function removalOf(place: Place): rpc.TxnRequestInit {
  const requestDeleteRange = rpc.DeleteRangeRequest.create({ key: place.key })
  const success = [rpc.RequestOp.create({ requestDeleteRange })]
  return { compare: [isStill(place)], success }
}

async function waitForEarlier(calls: ClientCalls, name: Uint8Array, own: Revision): Promise<void> {
  for (;;) {
    // The youngest of those before: one deletion wakes one caller.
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

/** Ends early when the watch does: the caller looks again. */
async function waitForDeletion(
  calls: ClientCalls,
  key: Uint8Array,
  startRevision: Revision,
): Promise<void> {
  for await (const { events } of calls.watch({ key, startRevision, filters: ['NOPUT'] })) {
    if (events.length > 0) return
  }
}
