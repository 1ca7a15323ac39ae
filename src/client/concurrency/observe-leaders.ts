import { nextRevision, revision } from '../../base/ids.js'
import { prefixEnd } from '../../base/prefix-end.js'
import type { KeyValue } from '../../wire/mvccpb.js'
import type { RangeResponse } from '../../wire/rpc.js'
import type { CoreClient } from '../client.js'
import { METHODS } from '../methods.js'
import { FAILOVER } from '../watch/watch.js'
import { firstOf, prefixOf, type WaitOptions } from './waiter-queue.js'

/** Yields each leader of an election and each of its values, until `signal` aborts. */
export async function* observeLeaders(
  client: CoreClient,
  name: Uint8Array,
  { signal, ...callOptions }: WaitOptions,
): AsyncGenerator<RangeResponse, void, void> {
  const prefix = prefixOf(name)
  const watching = signal === undefined ? {} : { signal }
  while (signal?.aborted !== true) {
    const found = await client.call(METHODS.range, firstOf(prefix), { ...callOptions, ...watching })
    const since = revision(found.header?.revision ?? 0)
    const leader = found.kvs[0] ?? (await nextPut(client, prefix, since, watching))
    // The watch ended early, so read the current state again.
    if (leader === undefined) continue
    yield only(found, leader)
    // Later changes in the same batch as the first put count too.
    const startRevision = nextRevision(found.kvs.length === 0 ? leader.modRevision : since)
    const values = client.watch({ key: leader.key, startRevision }, { ...FAILOVER, ...watching })
    following: for await (const { header, events, canceled } of values) {
      for (const { type, kv } of events) {
        if (type === 'DELETE') break following
        if (kv !== undefined) yield { ...only(found, kv), header }
      }
      if (canceled) break
    }
  }
}

const only = (response: RangeResponse, kv: KeyValue): RangeResponse => ({
  ...response,
  kvs: [kv],
  more: false,
  count: 0,
})

/** The first key that is put below the prefix after `since`. */
async function nextPut(
  client: CoreClient,
  prefix: Uint8Array,
  since: ReturnType<typeof revision>,
  watching: WaitOptions,
): Promise<KeyValue | undefined> {
  const keys = { key: prefix, rangeEnd: prefixEnd(prefix), startRevision: nextRevision(since) }
  const puts = client.watch({ ...keys, filters: ['NODELETE'] }, { ...FAILOVER, ...watching })
  for await (const { events } of puts) {
    const kv = events[0]?.kv
    if (kv !== undefined) return kv
  }
  return undefined
}
