/** Connects bulk reads and writes to a cluster's gRPC API. */

import { bytesFromLatin1, latin1FromBytes } from '../../../base/bytes/latin1.js'
import { leaseId, revision } from '../../../base/ids.js'
import type { EtcdClient } from '../../../client/client.js'
import { ClientError } from '../../../client/client-error.js'
import { METHODS } from '../../../client/methods.js'
import { isTransient } from '../../../client/recovery.js'
import { firstRevisionWhere } from '../../../key-restore/bisect.js'
import {
  bytesOfWrite,
  type FailureKind,
  isAsWanted,
  type KeyRange,
  type KeyStore,
  kindOfRejection,
  rangeOfKey,
  readInParts,
  type StoredEntry,
  type Write,
} from '../../../key-restore/key-store.js'
import { isOverload } from '../../../key-restore/throttling.js'
import type { CalledMethod } from '../../../net/grpc/client-channel.js'
import { STATUS } from '../../../net/grpc/status.js'
import { sleep } from '../../../platform/timers.js'
import type { KeyValue } from '../../../wire/mvccpb.js'
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  type TxnResponse,
} from '../../../wire/rpc.js'
import type { Session } from './session.js'

const CONCURRENCY = 6
/** Far above a member's default limit. It bounds a page in which the values suddenly get larger. */
const MESSAGE_BYTES_MAX = 64 * 1024 * 1024
/** Attempts of one call, each within `--command-timeout`. They outlast a leader election. */
const ATTEMPTS_MAX = 4
const RETRY_DELAY_MS = 500

/** A range as a request has it. */
export const wireRange = ({ key, end }: KeyRange): Pick<RangeRequest, 'key' | 'rangeEnd'> => ({
  key: bytesFromLatin1(key),
  rangeEnd: bytesFromLatin1(end === rangeOfKey(key).end ? '' : end),
})

/** The cluster that the command line names. */
export async function grpcStore(session: Session): Promise<KeyStore<Write>> {
  const settings = await session.settings()
  const { requestBytesMax = MESSAGE_BYTES_MAX, responseBytesMax = MESSAGE_BYTES_MAX } = settings
  const limits = { requestBytesMax, responseBytesMax }
  const client = session.connectTo({ ...settings, ...limits }, { isQuiet: true })
  const timeoutMs = session.flags.number('command-timeout')
  return clientStore(client, { timeoutMs, attemptsMax: ATTEMPTS_MAX })
}

interface StoreOptions {
  /** The timeout of each attempt. Default: none. */
  readonly timeoutMs?: number
  /** With more than 1, a write without a condition may be applied twice. */
  readonly attemptsMax: number
}

/** The cluster of a client. */
export function clientStore(
  client: Pick<EtcdClient, 'call'>,
  { attemptsMax, ...within }: StoreOptions,
): KeyStore<Write> {
  /** The newest revision in any response; 0 = no response yet. */
  let newest = 0

  /** `onLost` marks a write. The client must not repeat it unnoticed before the first loss. */
  async function call<Request, Response extends Pick<TxnResponse, 'header'>>(
    method: CalledMethod<Request, Response>,
    request: Request,
    {
      signal,
      onLost,
    }: { signal?: AbortSignal | undefined; onLost?: (error: unknown) => void } = {},
  ): Promise<Response> {
    let isIdempotent = onLost === undefined
    for (let attempt = 1; ; attempt++) {
      try {
        const options = { ...within, isIdempotent, ...(signal && { signal }) }
        const response = await client.call(method, request, options)
        newest = Math.max(newest, response.header?.revision ?? 0)
        return response
      } catch (error) {
        if (kindOf(error) === 'unknown') {
          onLost?.(error)
          isIdempotent = true
        }
        // A wrong endpoint must fail as fast as with other commands.
        const isRetried = newest > 0 && attempt < attemptsMax
        if (!isRetried || !isTransient(ClientError.from(error))) throw error
        await sleep(RETRY_DELAY_MS, signal)
      }
    }
  }

  const get = (keys: readonly string[], past = 0): Promise<readonly (StoredEntry | undefined)[]> =>
    readInParts(keys, async (part) => {
      const success = part.map((key) => {
        const requestRange = RangeRequest.create({ key: bytesOf(key), revision: revision(past) })
        return RequestOp.create({ requestRange })
      })
      const { responses } = await call(METHODS.txn, { success })
      return responses.map(({ responseRange }) => responseRange?.kvs.map(entryOf)[0])
    })

  /**
   * The revision of a lost attempt that was sent after revision `before`; undefined = it was not
   * applied. A transaction is atomic, so the first change of any one key tells. Throws if that key
   * may have been created and deleted since.
   */
  async function findCommit(writes: readonly Write[], before: number): Promise<number | undefined> {
    const { key = '', seenRevision } = writes.find((one) => one.seenRevision) ?? writes[0] ?? {}
    const hasChanged = async (past: number): Promise<boolean> =>
      ((await get([key], past))[0]?.modRevision ?? 0) !== seenRevision
    if (await hasChanged(before)) return undefined
    const found = await firstRevisionWhere(hasChanged, { before, last: newest })
    const keys = writes.map((write) => write.key)
    const isApplied = (await get(keys, found)).every(
      (entry, at) =>
        isAsWanted(entry, writes[at]?.wanted) && (entry?.modRevision ?? found) === found,
    )
    if (isApplied) return found
    if (!seenRevision) throw new Error('the transaction has left no trace')
    return undefined
  }

  return {
    concurrency: CONCURRENCY,
    async range({ range, limit, revision: past = 0, isKeysOnly, isSerializable }, signal) {
      const modes = { keysOnly: isKeysOnly === true, serializable: isSerializable === true }
      const request = { ...wireRange(range), limit, revision: revision(past), ...modes }
      const { header, kvs, count } = await call(METHODS.range, request, { signal })
      return { entries: kvs.map(entryOf), remaining: count, revision: header?.revision ?? 0 }
    },
    get,
    async commit(writes) {
      const [compare, success] = [writes.flatMap(comparesOf), writes.map(operationOf)]
      const put = compare.length === 0 && success.length === 1 ? success[0]?.requestPut : undefined
      const before = newest
      let lost: unknown
      const onLost = (error: unknown): void => {
        lost = error
      }
      try {
        // A transaction is a few bytes larger than its put, which may be just within the limit.
        if (put !== undefined) return (await call(METHODS.put, put, { onLost })).header?.revision
        const { succeeded, header } = await call(METHODS.txn, { compare, success }, { onLost })
        if (succeeded) return header?.revision
        return lost === undefined ? undefined : await findCommit(writes, before)
      } catch (error) {
        // The rejection of a later attempt says nothing about the lost one.
        throw lost ?? error
      }
    },
    bytesOf: bytesOfWrite,
    isLeaseAlive: async (lease, signal) =>
      (await call(METHODS.leaseTimeToLive, { ID: leaseId(lease) }, { signal })).TTL >= 0,
    sleep,
    kindOf,
  }
}

function kindOf(error: unknown): FailureKind {
  if (!(error instanceof ClientError) || error.isUnsent || isOverload(error)) return 'rejected'
  const isLost = error.status === STATUS.CANCELLED || error.status === STATUS.INTERNAL
  return isLost || isTransient(error) ? 'unknown' : kindOfRejection(error.message)
}

/** A key from a response or an event. */
export const entryOf = (kv: KeyValue): StoredEntry => ({
  key: latin1FromBytes(kv.key),
  value: latin1FromBytes(kv.value),
  lease: kv.lease,
  createRevision: kv.createRevision,
  modRevision: kv.modRevision,
  version: kv.version,
})

/** Small buffers come from a pool, which is much faster than allocating each. */
const bytesOf = (text: string): Uint8Array => Buffer.from(text, 'latin1')

const comparesOf = ({ key, seenRevision }: Write): Compare[] =>
  seenRevision === undefined
    ? []
    : [Compare.create({ target: 'MOD', key: bytesOf(key), modRevision: revision(seenRevision) })]

function operationOf({ key: name, wanted }: Write): RequestOp {
  const key = bytesOf(name)
  if (wanted === undefined)
    return RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) })
  const put = { key, value: bytesOf(wanted.value), lease: leaseId(wanted.lease) }
  return RequestOp.create({ requestPut: PutRequest.create(put) })
}
