import { textFromBytes } from '../../../../base/bytes/byte-text.js'
import { latin1FromBytes } from '../../../../base/bytes/latin1.js'
import { pathPrefix } from '../../../../base/path-prefix.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'

/** Limits of one sample, in events and bytes, to avoid adding load to a busy cluster. */
const EVENTS_MAX = 1000
const BYTES_MAX = 4 * 1024 * 1024
/** Path segments per prefix: `/registry/pods/` has two. */
const DEPTH = 2

export interface HotPrefixes {
  /** Number of sampled writes. */
  readonly writes: number
  /** By prefix, the most written first. */
  readonly prefixes: readonly (readonly [prefix: string, writes: number])[]
  /** The error if sampling failed; otherwise empty. */
  readonly failure: string
}

/** Samples writes with a watch, until `signal` is aborted or a limit is reached. */
export async function hotPrefixes(client: EtcdClient, signal: AbortSignal): Promise<HotPrefixes> {
  const all = new Uint8Array(1)
  const watch = client.watch({ key: all, rangeEnd: all }, { signal, requireLeader: true })
  // The absence of events means that nothing is written only if the watch was created, and its
  // member has a leader.
  const isCreated = watch.created().then(
    () => true,
    () => false,
  )
  const counts = new Map<string, number>()
  let [writes, bytes, failure] = [0, 0, '']
  try {
    for await (const { events, canceled, cancelReason } of watch) {
      for (const { kv } of events) {
        if (kv === undefined) continue
        const prefix = pathPrefix(latin1FromBytes(kv.key), DEPTH)
        counts.set(prefix, (counts.get(prefix) ?? 0) + 1)
        writes += 1
        bytes += kv.key.length + kv.value.length
      }
      if (canceled) failure = cancelReason
      if (canceled || writes >= EVENTS_MAX || bytes >= BYTES_MAX) break
    }
  } catch (error) {
    if (!signal.aborted) failure = ClientError.from(error).goText
  }
  if (failure === '' && !(await isCreated)) failure = 'no watch was created within the interval'
  const prefixes = [...counts]
    .map(([prefix, count]) => [textFromBytes(Buffer.from(prefix, 'latin1')), count] as const)
    .sort(([, left], [, right]) => right - left)
  return { writes, prefixes, failure }
}
