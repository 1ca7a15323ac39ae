/** Estimates space usage by key prefix from counts and samples, without reading all keys. */
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { pathPrefix } from '../../../../base/path-prefix.js'
import { prefixEnd } from '../../../../base/prefix-end.js'
import type { EtcdClient } from '../../../../client/client.js'
import { METHODS } from '../../../../client/methods.js'
import type { PrefixSize } from '../../../../diagnosis/examination.js'
import { RangeRequest } from '../../../../wire/rpc.js'

/** Path segments per prefix: `/registry/pods/` has two. */
const DEPTH = 2
/** Only this many prefixes are surveyed, in key order. */
const PREFIXES_MAX = 200
/** Number of keys sampled per prefix. */
const SAMPLE_KEYS = 20

/** A key without an inner slash is grouped by its first character after any leading slash. */
function partOf(key: string): string {
  const prefix = pathPrefix(key, DEPTH)
  return prefix.length > 1 ? prefix : key.slice(0, prefix.length + 1)
}

/** Returns the prefixes, largest first. Uses serializable reads, which need no quorum. */
export async function surveyPrefixes(
  client: EtcdClient,
  timeoutMs: number,
): Promise<readonly PrefixSize[]> {
  const ask = (request: Parameters<typeof RangeRequest.create>[0]) =>
    client.call(METHODS.range, RangeRequest.create({ ...request, serializable: true }), {
      timeoutMs,
    })
  const sizes: PrefixSize[] = []
  let from: Uint8Array = new Uint8Array(1)
  const end = new Uint8Array(1)
  while (sizes.length < PREFIXES_MAX) {
    const { kvs } = await ask({ key: from, rangeEnd: end, limit: 1, keysOnly: true })
    const first = kvs[0]?.key
    if (first === undefined) break
    const prefix = partOf(latin1FromBytes(first))
    const begin = Buffer.from(prefix, 'latin1')
    const rangeEnd = prefixEnd(begin)
    // Keys before `from` were already counted under a longer prefix.
    const key = Buffer.compare(from, begin) > 0 ? from : begin
    const { kvs: sample, count } = await ask({ key, rangeEnd, limit: SAMPLE_KEYS })
    const bytes = sample.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0)
    const shown = begin.toString('utf8')
    sizes.push({ prefix: shown, keys: count, bytes: Math.round((bytes / sample.length) * count) })
    // This range end is unbounded, so no keys remain.
    if (rangeEnd.length === 1 && rangeEnd[0] === 0) break
    from = rangeEnd
  }
  return sizes.sort((one, other) => other.bytes - one.bytes)
}
