import { latin1FromBytes } from '../../../../src/base/bytes/latin1.js'
import type { RangeRequest, RangeResponse } from '../../../../src/wire/rpc.js'
import type { Model } from '../linearizability/model.js'
import { describeRange, type PlainKeyValue, plainKeyValue } from '../report/describe-response.js'

/** The workload sorts only by fields in which no two keys are equal, or breaks ties by key. */
function ordered(kvs: PlainKeyValue[], { sortOrder, sortTarget }: RangeRequest): PlainKeyValue[] {
  if (sortTarget === 'VALUE') kvs.sort((a, b) => (a.value < b.value ? -1 : 1))
  return sortOrder === 'DESCEND' ? kvs.reverse() : kvs
}

/**
 * A range returns exactly the model's keys at one revision, however many chunks it took. Returns
 * what differs, or undefined. `current` is the revision in the response header.
 */
export function compareRange(
  model: Model,
  request: RangeRequest,
  { kvs, count, more }: Pick<RangeResponse, 'kvs' | 'count' | 'more'>,
  current: number,
): string | undefined {
  const at = request.revision > 0 ? request.revision : current
  if (at > current || current > model.revision)
    return `responded for revision ${at} at ${current}; the model is at ${model.revision}`
  const all = model.range(latin1FromBytes(request.key), latin1FromBytes(request.rangeEnd), at)
  const isCut = request.limit > 0 && request.sortOrder === 'NONE' && request.minModRevision === 0
  // As in etcd, a sort target without a sort order sorts only the first `limit + 1` keys.
  const read = isCut ? all.slice(0, request.limit + 1) : all
  const matching = ordered(
    read.filter(({ mod }) => mod >= request.minModRevision),
    request,
  )
  const limit = request.countOnly ? 0 : request.limit || matching.length
  const shown = matching.slice(0, limit).map((kv) => (request.keysOnly ? { ...kv, value: '' } : kv))
  const wanted = describeRange(shown, all.length, !request.countOnly && matching.length > limit)
  const found = describeRange(kvs.map(plainKeyValue), count, more)
  return found === wanted ? undefined : `returned ${found} at ${at}, the model ${wanted}`
}
