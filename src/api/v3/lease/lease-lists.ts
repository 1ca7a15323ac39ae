import { bytesFromLatin1 } from '../../../base/bytes/latin1.js'
import type { Sequence } from '../../../base/collections/sequence.js'
import type { ErrorCode } from '../../../base/errors.js'
import { type KeyRecord, keyString } from '../../../base/keys/key-record.js'
import { recordsOf } from '../../../base/keys/key-snapshot.js'
import { Semaphore } from '../../../base/scheduling/semaphore.js'
import { runAtOnce, runInSlices, type SlicedWork } from '../../../base/scheduling/sliced-work.js'
import { outOfMemory } from '../../../net/grpc/call-failures.js'
import type { UnaryCall } from '../../../ports/rpc.js'
import type { Encodable } from '../../../wire/codec.js'
import { ATTACHED_KEY, LISTED_LEASE } from '../../../wire/lease-lists.js'
import * as rpc from '../../../wire/rpc.js'
import { checkPermission, clientOf } from '../auth/permission-checks.js'
import { failureOf, failureOfThrown, type ServiceContext } from '../method.js'
import { ChunkedList, type ListResources } from './chunked-list.js'

/** A list with more items, or with more bytes of keys, is encoded as the client reads it. */
const WHOLE_ITEMS_MAX = 1000
const WHOLE_KEY_BYTES_MAX = 64 * 1024

type LeasesCall = UnaryCall<Encodable<typeof rpc.LeaseLeasesResponse>>
type TimeToLiveFields = Encodable<typeof rpc.LeaseTimeToLiveResponse>
/** Returns the error if the caller must not receive these items. */
type Check<Item> = (items: Sequence<Item>) => ErrorCode | undefined

/** Responds with lists of leases or of their keys. A long list is prepared in slices. */
export class LeaseLists {
  readonly #context: ServiceContext
  /** Sorting takes memory that is not reserved, so one list is sorted at a time. */
  readonly #sorting = new Semaphore(1)

  constructor(context: ServiceContext) {
    this.#context = context
  }

  /** Responds with all leases. */
  sendLeases(call: LeasesCall): void {
    const { member, responseBudget } = this.#context
    if (member.leaseCount <= WHOLE_ITEMS_MAX) {
      const leases = runAtOnce(member.leaseIds()).map((ID) => ({ ID }))
      call.reply({ header: member.header(member.currentRevision), leases })
      return
    }
    const client = clientOf(this.#context, call)
    const start = (): void => this.#run(call, this.#listLeases(call), () => this.#sorting.release())
    this.#sorting.acquire(client, () => responseBudget.scheduler.add(start, client))
  }

  /** Responds with the keys of a lease (latin1), if all of them pass `check`. */
  sendKeys(
    call: UnaryCall<TimeToLiveFields>,
    fields: TimeToLiveFields,
    keys: Sequence<string>,
    check: Check<string>,
  ): void {
    const few = keys.length <= WHOLE_ITEMS_MAX ? [...keys] : undefined
    if (few !== undefined && few.reduce((sum, key) => sum + key.length, 0) <= WHOLE_KEY_BYTES_MAX) {
      const refusal = check(few)
      if (refusal === undefined) call.reply({ ...fields, keys: few.map(bytesFromLatin1) })
      else call.fail(failureOf(refusal))
      return
    }
    const start = rpc.LeaseTimeToLiveResponse.encode(fields)
    const records = recordsOf(keys)
    const list = ChunkedList.maybeCreate(this.#resourcesOf(call), start, records, ATTACHED_KEY)
    const checkRecords: Check<KeyRecord> = (some) => check(stringsOf(some))
    this.#run(call, send(call, list, checkRecords))
  }

  *#listLeases(call: LeasesCall): SlicedWork<void> {
    const { member } = this.#context
    if (call.isCancelled) return
    // The leases are newer than the check before the handler.
    const refusal = member.isServing
      ? checkPermission(this.#context, call, { operation: 'leaseLeases' })
      : 'STOPPED'
    if (refusal !== undefined) {
      call.fail(failureOf(refusal))
      return
    }
    const start = rpc.LeaseLeasesResponse.encode({ header: member.header(member.currentRevision) })
    const ids = yield* member.leaseIds()
    const list = ChunkedList.maybeCreate(this.#resourcesOf(call), start, ids, LISTED_LEASE)
    yield* send(call, list, () => undefined)
  }

  #resourcesOf(call: UnaryCall<never>): ListResources {
    const { memoryBudget: budget, responseBudget } = this.#context
    const client = clientOf(this.#context, call)
    return { budget, defer: (task) => responseBudget.scheduler.add(task, client) }
  }

  /** Runs the first slice now, and the others in the response scheduler until the call ends. */
  #run(call: UnaryCall<never>, work: SlicedWork<void>, onEnd?: () => void): void {
    runInSlices(untilCancelled(call, work), this.#resourcesOf(call).defer, (failure) => {
      onEnd?.()
      if (failure === undefined) return
      call.fail(failureOfThrown(failure))
      this.#context.onError?.(failure)
    })
  }
}

/** Builds the strings only if they are read, which the check of an administrator does not. */
const stringsOf = (records: Sequence<KeyRecord>): Sequence<string> => ({
  length: records.length,
  *[Symbol.iterator]() {
    for (const { view, offset } of records) yield keyString(view, offset)
  },
})

function* untilCancelled(call: UnaryCall<never>, work: SlicedWork<void>): SlicedWork<void> {
  for (const _ of work) {
    yield
    if (call.isCancelled) return
  }
}

function* send<Response, Item>(
  call: UnaryCall<Response>,
  list: ChunkedList<Item> | undefined,
  check: Check<Item>,
): SlicedWork<void> {
  if (list === undefined) {
    call.fail(outOfMemory('responses'))
    return
  }
  let isSent = false
  try {
    for (const items of list.measure()) {
      const refusal = check(items)
      if (refusal !== undefined) {
        call.fail(failureOf(refusal))
        return
      }
      yield
    }
    isSent = true
    // The transport recognizes the list through `inChunks`.
    call.reply(list as Response)
  } finally {
    if (!isSent) list.close()
  }
}
