/** Connects the restore engine to a cluster's gRPC API. */

import { bytesFromLatin1, latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { leaseId, revision } from '../../../../base/ids.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { isTransient } from '../../../../client/recovery.js'
import {
  type ConditionalWrite,
  type Entry,
  type FailureKind,
  type KeyStore,
  kindOfRejection,
} from '../../../../key-restore/key-store.js'
import { isOverload } from '../../../../key-restore/throttling.js'
import type { CalledMethod } from '../../../../net/grpc/client-channel.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { sleep } from '../../../../platform/timers.js'
import type { KeyValue } from '../../../../wire/mvccpb.js'
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
} from '../../../../wire/rpc.js'
import type { Session } from '../../session/session.js'
import { wireRange } from './selection.js'

const CONCURRENCY = 6
/** Far above a member's default limit. It bounds a page in which the values suddenly get larger. */
const MESSAGE_BYTES_MAX = 64 * 1024 * 1024
/** Attempts of one call, each within `--command-timeout`. They outlast a leader election. */
const ATTEMPTS_MAX = 4
const RETRY_DELAY_MS = 500

export async function grpcStore(session: Session): Promise<KeyStore> {
  const settings = await session.settings()
  const { requestBytesMax = MESSAGE_BYTES_MAX, responseBytesMax = MESSAGE_BYTES_MAX } = settings
  const limits = { requestBytesMax, responseBytesMax }
  const client = session.connectTo({ ...settings, ...limits }, { isQuiet: true })
  const timeoutMs = session.flags.number('command-timeout')
  // A wrong endpoint must fail as fast as with other commands.
  let hasResponded = false

  /** Every write is conditional, so every call can be repeated. */
  async function call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    signal?: AbortSignal,
  ): Promise<Response> {
    const options = { timeoutMs, isIdempotent: true, ...(signal && { signal }) }
    for (let attempt = 1; ; attempt++) {
      try {
        const response = await client.call(method, request, options)
        hasResponded = true
        return response
      } catch (error) {
        const isRetried = hasResponded && attempt < ATTEMPTS_MAX
        if (!isRetried || !isTransient(ClientError.from(error))) throw error
        await sleep(RETRY_DELAY_MS, signal)
      }
    }
  }

  return {
    concurrency: CONCURRENCY,
    async range({ range, limit, revision: past = 0 }, signal) {
      const request = { ...wireRange(range), limit, revision: revision(past) }
      const { header, kvs, count } = await call(METHODS.range, request, signal)
      return { entries: kvs.map(entryOf), remaining: count, revision: header?.revision ?? 0 }
    },
    async get(keys) {
      const success = keys.map((key) =>
        RequestOp.create({ requestRange: RangeRequest.create({ key: bytesFromLatin1(key) }) }),
      )
      const { responses } = await call(METHODS.txn, { success })
      return responses.map(({ responseRange }) => responseRange?.kvs.map(entryOf)[0])
    },
    async commit(writes) {
      const request = { compare: writes.map(compareOf), success: writes.map(operationOf) }
      return (await call(METHODS.txn, request)).succeeded
    },
    isLeaseAlive: async (lease, signal) =>
      (await call(METHODS.leaseTimeToLive, { ID: leaseId(lease) }, signal)).TTL >= 0,
    sleep,
    kindOf,
  }
}

function kindOf(error: unknown): FailureKind {
  if (!(error instanceof ClientError) || isOverload(error)) return 'rejected'
  const isLost = error.status === STATUS.CANCELLED || error.status === STATUS.INTERNAL
  return isLost || isTransient(error) ? 'unknown' : kindOfRejection(error.message)
}

const entryOf = ({ key, value, lease, modRevision }: KeyValue): Entry => ({
  key: latin1FromBytes(key),
  value: latin1FromBytes(value),
  lease,
  modRevision,
})

/** Small buffers come from a pool, which is much faster than allocating each. */
const bytesOf = (text: string): Uint8Array => Buffer.from(text, 'latin1')

const compareOf = ({ key, seenRevision }: ConditionalWrite): Compare =>
  Compare.create({ target: 'MOD', key: bytesOf(key), modRevision: revision(seenRevision) })

function operationOf({ key: name, wanted }: ConditionalWrite): RequestOp {
  const key = bytesOf(name)
  if (wanted === undefined)
    return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })
  const put = { key, value: bytesOf(wanted.value), lease: leaseId(wanted.lease) }
  return RequestOp.create({ requestPut: PutRequest.create(put) })
}
