/** Adapts a captured request so that it causes the same work on another cluster. */
import { randomBytes } from 'node:crypto'
import { revision as toRevision } from '../../../../base/ids.js'
import type * as rpc from '../../../../wire/rpc.js'
import type { CapturedLine } from './file-format.js'

/** Values are slices of a random buffer of this size. Longer ones are generated separately. */
const POOL_BYTES = 2 * 1024 * 1024
const VALUE_BYTES_MAX = 64 * 1024 * 1024

/** The state of the target cluster during a replay. */
export interface ReplayTarget {
  /** The highest revision seen in a response. */
  readonly revision: number
  /** The target's lease that corresponds to a captured lease. */
  readonly leaseOf: (captured: bigint) => Promise<rpc.PutRequest['lease']>
}

let pool: Buffer | undefined

/** An incompressible value. `length` holds its size as decimal digits. */
function valueWith(length: Uint8Array): Uint8Array {
  const text = Buffer.from(length).toString()
  const bytes = Number(text === '' ? 0 : text)
  if (!Number.isInteger(bytes) || bytes < 0 || bytes > VALUE_BYTES_MAX) {
    throw new Error(`expected "value" to be the length of a value, got ${JSON.stringify(text)}`)
  }
  if (bytes > POOL_BYTES) return randomBytes(bytes)
  pool ??= randomBytes(POOL_BYTES)
  return pool.subarray(0, bytes)
}

type Shift = (asked: number) => ReturnType<typeof toRevision>

/** Maps a revision to one that lags the target's current revision equally. 0 still means latest. */
const shiftFrom =
  (line: CapturedLine, target: ReplayTarget): Shift =>
  (asked) => {
    if (asked <= 0) return toRevision(0)
    const shifted = target.revision - ((line.revision ?? 0) - asked)
    return toRevision(Math.min(Math.max(1, shifted), Number.MAX_SAFE_INTEGER))
  }

const rangeOf = (range: rpc.RangeRequest, shift: Shift): rpc.RangeRequest => ({
  ...range,
  revision: shift(range.revision),
  minModRevision: shift(range.minModRevision),
  maxModRevision: shift(range.maxModRevision),
  minCreateRevision: shift(range.minCreateRevision),
  maxCreateRevision: shift(range.maxCreateRevision),
})

const putOf = async (put: rpc.PutRequest, target: ReplayTarget): Promise<rpc.PutRequest> => ({
  ...put,
  value: valueWith(put.value),
  lease: await target.leaseOf(put.lease),
})

async function operationOf(
  operation: rpc.RequestOp,
  shift: Shift,
  target: ReplayTarget,
): Promise<rpc.RequestOp> {
  const { requestRange, requestPut, requestTxn } = operation
  if (requestRange !== undefined)
    return { ...operation, requestRange: rangeOf(requestRange, shift) }
  if (requestPut !== undefined) return { ...operation, requestPut: await putOf(requestPut, target) }
  if (requestTxn === undefined) return operation
  return {
    ...operation,
    requestTxn: await txnOf(requestTxn, { shift, target, succeeded: true }),
  }
}

/** The rewritten comparisons read the same keys and have the same outcome as the captured ones. */
async function txnOf(
  { compare, success, failure }: rpc.TxnRequest,
  { shift, target, succeeded }: { shift: Shift; target: ReplayTarget; succeeded: boolean },
): Promise<rpc.TxnRequest> {
  const all = (operations: readonly rpc.RequestOp[]): Promise<rpc.RequestOp[]> =>
    Promise.all(operations.map((one) => operationOf(one, shift, target)))
  const none = { createRevision: undefined, modRevision: undefined, value: undefined }
  return {
    compare: compare.map((one) => ({
      ...one,
      ...none,
      lease: undefined,
      target: 'VERSION' as const,
      result: succeeded ? ('GREATER' as const) : ('LESS' as const),
      version: succeeded ? -1 : 0,
    })),
    success: await all(success),
    failure: await all(failure),
  }
}

/** Adapts a captured request to the target cluster. */
export async function replayedRequest(
  line: CapturedLine,
  request: unknown,
  target: ReplayTarget,
): Promise<unknown> {
  const shift = shiftFrom(line, target)
  switch (line.call) {
    case 'KV/Range':
    case 'KV/RangeStream':
      return rangeOf(request as rpc.RangeRequest, shift)
    case 'KV/Put':
      return putOf(request as rpc.PutRequest, target)
    case 'KV/Txn':
      return txnOf(request as rpc.TxnRequest, {
        shift,
        target,
        succeeded: line.succeeded === true || line.status !== undefined,
      })
    case 'KV/Compact': {
      const compaction = request as rpc.CompactionRequest
      return { ...compaction, revision: shift(compaction.revision) }
    }
    case 'Lease/LeaseGrant':
      // Let the server choose the id: the captured one may be in use on the target.
      return { ...(request as rpc.LeaseGrantRequest), ID: 0n }
    case 'Lease/LeaseRevoke':
    case 'Lease/LeaseKeepAlive':
    case 'Lease/LeaseTimeToLive': {
      const about = request as rpc.LeaseRevokeRequest
      return { ...about, ID: await target.leaseOf(about.ID) }
    }
    case 'Watch/Watch': {
      const { createRequest } = request as rpc.WatchRequest
      if (createRequest === undefined) return request
      const startRevision = shift(createRequest.startRevision)
      return { createRequest: { ...createRequest, startRevision } }
    }
    default:
      return request
  }
}
