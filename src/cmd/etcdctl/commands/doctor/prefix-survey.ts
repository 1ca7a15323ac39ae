/** Estimates space usage by key prefix from counts and samples, without reading all keys. */
import { textFromBytes } from '../../../../base/bytes/byte-text.js'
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
/** The backend space of a key beyond its name and value: its revision and metadata. */
const KEY_OVERHEAD_BYTES = 50

export interface Survey {
  /** Largest first. */
  readonly prefixes: readonly PrefixSize[]
  /** The estimated backend space of all live keys, including those beyond the surveyed prefixes. */
  readonly liveBytes: number
}

/** A key without an inner slash is grouped by its first character after any leading slash. */
function partOf(key: string): string {
  const prefix = pathPrefix(key, DEPTH)
  return prefix.length > 1 ? prefix : key.slice(0, prefix.length + 1)
}

/** Uses serializable reads, which need no quorum. */
export async function surveyPrefixes(client: EtcdClient, timeoutMs: number): Promise<Survey> {
  const ask = (request: Parameters<typeof RangeRequest.create>[0]) =>
    client.call(METHODS.range, RangeRequest.create({ ...request, serializable: true }), {
      timeoutMs,
    })
  const measure = async (key: Uint8Array, rangeEnd: Uint8Array) => {
    const { kvs: sample, count } = await ask({ key, rangeEnd, limit: SAMPLE_KEYS })
    const bytes = sample.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0)
    return { keys: count, bytes: Math.round((bytes / Math.max(sample.length, 1)) * count) }
  }
  const sizes: PrefixSize[] = []
  let rest = { keys: 0, bytes: 0 }
  let from: Uint8Array = new Uint8Array(1)
  const end = new Uint8Array(1)
  for (;;) {
    if (sizes.length === PREFIXES_MAX) {
      rest = await measure(from, end)
      break
    }
    const { kvs } = await ask({ key: from, rangeEnd: end, limit: 1, keysOnly: true })
    const first = kvs[0]?.key
    if (first === undefined) break
    const begin = Buffer.from(partOf(latin1FromBytes(first)), 'latin1')
    const rangeEnd = prefixEnd(begin)
    // Keys before `from` were already counted under a longer prefix.
    const key = Buffer.compare(from, begin) > 0 ? from : begin
    sizes.push({ prefix: textFromBytes(begin), ...(await measure(key, rangeEnd)) })
    // This range end is unbounded, so no keys remain.
    if (rangeEnd.length === 1 && rangeEnd[0] === 0) break
    from = rangeEnd
  }
  const liveBytes = [...sizes, rest].reduce(
    (sum, { keys, bytes }) => sum + bytes + keys * KEY_OVERHEAD_BYTES,
    0,
  )
  // Naming the surveyed prefixes would mislead if most of the data lies beyond them.
  const prefixes = rest.bytes > liveBytes / 2 ? [] : sizes
  return { prefixes: prefixes.sort((one, other) => other.bytes - one.bytes), liveBytes }
}
