import { exhaustive } from '../../../base/invariant.js'
import { holdsFor } from '../../../core/mvcc/txn/txn-compare.js'
import { KeyValue } from '../../../wire/mvccpb.js'
import * as rpc from '../../../wire/rpc.js'
import type { CachedValue } from './leased-keys.js'

const NO_VALUE = new Uint8Array(0)

/** Whether a request reads one key at the latest revision, and so can be served from memory. */
export const isSingleKeyRead = (request: rpc.RangeRequest): boolean =>
  request.rangeEnd.length === 0 &&
  request.revision === 0 &&
  request.key.length > 0 &&
  request.sortOrder !== 'UNKNOWN' &&
  request.sortTarget !== 'UNKNOWN'

/** Builds the response that a member would give to a single-key range. */
export function cachedRangeResponse(
  known: CachedValue,
  request: rpc.RangeRequest,
): rpc.RangeResponse {
  const { kv, header } = known
  const count = kv === undefined ? 0 : 1
  const isShown = kv !== undefined && !request.countOnly && isWithin(kv, request)
  const kvs = isShown ? [request.keysOnly ? { ...kv, value: NO_VALUE } : kv] : []
  return rpc.RangeResponse.create({ header, kvs, count })
}

function isWithin(kv: KeyValue, request: rpc.RangeRequest): boolean {
  const isBetween = (value: number, least: number, most: number): boolean =>
    (least === 0 || value >= least) && (most === 0 || value <= most)
  return (
    isBetween(kv.modRevision, request.minModRevision, request.maxModRevision) &&
    isBetween(kv.createRevision, request.minCreateRevision, request.maxCreateRevision)
  )
}

/** Looks up the cached value of a key, given as a latin1 string. */
type Lookup = (key: string) => CachedValue | undefined

/** Evaluates a transaction that only reads cached keys; undefined = it must go to a member. */
export function cachedTxnResponse(
  request: rpc.TxnRequest,
  find: Lookup,
): rpc.TxnResponse | undefined {
  const used: CachedValue[] = []
  const lookUp = (key: Uint8Array): CachedValue | undefined => {
    const known = find(Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1'))
    if (known !== undefined) used.push(known)
    return known
  }
  let isTrue = true
  for (const compare of request.compare) {
    const known = compare.rangeEnd.length === 0 ? lookUp(compare.key) : undefined
    if (known === undefined) return undefined
    isTrue &&= holdsFor(compare, known.kv)
  }
  const responses: rpc.ResponseOp[] = []
  for (const { requestRange } of isTrue ? request.success : request.failure) {
    if (requestRange === undefined || !isSingleKeyRead(requestRange)) return undefined
    const known = lookUp(requestRange.key)
    if (known === undefined) return undefined
    const { revision } = known.header
    const header = rpc.ResponseHeader.create({ revision })
    const responseRange = { ...cachedRangeResponse(known, requestRange), header }
    responses.push(rpc.ResponseOp.create({ responseRange }))
  }
  const [first, ...rest] = used
  if (first === undefined) return undefined
  const newest = rest.reduce(
    (last, known) => (known.header.revision > last.header.revision ? known : last),
    first,
  )
  return { header: newest.header, succeeded: isTrue, responses }
}

/** One write that a transaction performed. */
export type Change =
  | { readonly kind: 'put'; readonly request: rpc.PutRequest }
  | { readonly kind: 'delete'; readonly request: rpc.DeleteRangeRequest }

/** Flattens operations, including both branches of nested transactions. */
export function leavesOf(ops: readonly rpc.RequestOp[]): readonly rpc.RequestOp[] {
  return ops.flatMap((op) => {
    const { requestTxn } = op
    return requestTxn === undefined
      ? [op]
      : leavesOf([...requestTxn.success, ...requestTxn.failure])
  })
}

/** The writes of a transaction, in order. Its response says which branches it took. */
export function changesOf(request: rpc.TxnRequest, response: rpc.TxnResponse): readonly Change[] {
  const taken = response.succeeded ? request.success : request.failure
  return taken.flatMap((op, at): readonly Change[] => {
    const { requestPut, requestDeleteRange, requestTxn } = op
    if (requestPut !== undefined) return [{ kind: 'put', request: requestPut }]
    if (requestDeleteRange !== undefined) return [{ kind: 'delete', request: requestDeleteRange }]
    const within = response.responses[at]?.responseTxn
    return requestTxn === undefined || within === undefined ? [] : changesOf(requestTxn, within)
  })
}

/** The cached value of a key after a write at this header's revision. */
export function changed(
  before: CachedValue,
  change: Change,
  header: rpc.ResponseHeader,
): CachedValue {
  switch (change.kind) {
    case 'delete':
      return { header, kv: undefined }
    case 'put': {
      const { key, value, ignoreValue } = change.request
      const { kv } = before
      const { revision } = header
      const after = KeyValue.create({
        key,
        value: ignoreValue && kv !== undefined ? kv.value : value,
        createRevision: kv?.createRevision ?? revision,
        modRevision: revision,
        version: (kv?.version ?? 0) + 1,
      })
      return { header, kv: after }
    }
    default:
      return exhaustive(change)
  }
}
