/** Makes of a captured request one that does the same work on another cluster. */
import { randomBytes } from 'node:crypto'
import { revision as toRevision } from '../../../base/ids.js'
import type * as rpc from '../../../wire/rpc.js'
import type { CapturedLine } from './captured-line.js'

/** Values are parts of this; longer ones are made by themselves. */
const POOL_BYTES = 2 * 1024 * 1024
const VALUE_BYTES_MAX = 64 * 1024 * 1024

/** What replaying knows of the other cluster. */
export interface Elsewhere {
  /** The newest revision that an answer named. */
  readonly revision: number
  /** The lease that stands for a captured one. */
  readonly leaseOf: (captured: bigint) => Promise<rpc.PutRequest['lease']>
}

let pool: Buffer | undefined

/** Bytes that do not compress, as many as the digits in `length` say. */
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

/** A revision as far behind the newest one as it was there; 0 stays "now". */
const shiftFrom =
  (line: CapturedLine, elsewhere: Elsewhere): Shift =>
  (asked) => {
    if (asked <= 0) return toRevision(0)
    return toRevision(Math.max(1, elsewhere.revision - ((line.revision ?? 0) - asked)))
  }

const rangeOf = (range: rpc.RangeRequest, shift: Shift): rpc.RangeRequest => ({
  ...range,
  revision: shift(range.revision),
  minModRevision: shift(range.minModRevision),
  maxModRevision: shift(range.maxModRevision),
  minCreateRevision: shift(range.minCreateRevision),
  maxCreateRevision: shift(range.maxCreateRevision),
})

const putOf = async (put: rpc.PutRequest, elsewhere: Elsewhere): Promise<rpc.PutRequest> => ({
  ...put,
  value: valueWith(put.value),
  lease: await elsewhere.leaseOf(put.lease),
})

async function operationOf(
  operation: rpc.RequestOp,
  shift: Shift,
  elsewhere: Elsewhere,
): Promise<rpc.RequestOp> {
  const { requestRange, requestPut, requestTxn } = operation
  if (requestRange !== undefined)
    return { ...operation, requestRange: rangeOf(requestRange, shift) }
  if (requestPut !== undefined)
    return { ...operation, requestPut: await putOf(requestPut, elsewhere) }
  if (requestTxn === undefined) return operation
  return {
    ...operation,
    requestTxn: await txnOf(requestTxn, { shift, elsewhere, succeeded: true }),
  }
}

/** The conditions ask for the same keys, and hold where those that were captured did. */
async function txnOf(
  { compare, success, failure }: rpc.TxnRequest,
  { shift, elsewhere, succeeded }: { shift: Shift; elsewhere: Elsewhere; succeeded: boolean },
): Promise<rpc.TxnRequest> {
  const all = (operations: readonly rpc.RequestOp[]): Promise<rpc.RequestOp[]> =>
    Promise.all(operations.map((one) => operationOf(one, shift, elsewhere)))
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

/** The request of a unary call for the other cluster. */
export async function replayedRequest(
  line: CapturedLine,
  request: unknown,
  elsewhere: Elsewhere,
): Promise<unknown> {
  const shift = shiftFrom(line, elsewhere)
  switch (line.call) {
    case 'KV/Range':
    case 'KV/RangeStream':
      return rangeOf(request as rpc.RangeRequest, shift)
    case 'KV/Put':
      return putOf(request as rpc.PutRequest, elsewhere)
    case 'KV/Txn':
      return txnOf(request as rpc.TxnRequest, {
        shift,
        elsewhere,
        succeeded: line.succeeded === true || line.status !== undefined,
      })
    case 'KV/Compact': {
      const compaction = request as rpc.CompactionRequest
      return { ...compaction, revision: shift(compaction.revision) }
    }
    case 'Lease/LeaseGrant':
      // The server chooses: the captured id may be taken there.
      return { ...(request as rpc.LeaseGrantRequest), ID: 0n }
    case 'Lease/LeaseRevoke':
    case 'Lease/LeaseKeepAlive':
    case 'Lease/LeaseTimeToLive': {
      const about = request as rpc.LeaseRevokeRequest
      return { ...about, ID: await elsewhere.leaseOf(about.ID) }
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
