import type { V2Store } from '../../core/v2store/store.js'
import type { Clock } from '../../ports/clock.js'
import { peekV2Sync } from '../../wire/raft-envelope.js'
import type { Entry } from '../../wire/raftpb.js'

/**
 * Expires some of the v2 keys that the next entry expires, and returns whether more remain. Reads
 * and snapshots may see the store between two steps: each expiry is an event with its own index,
 * and applying the entry to such a state gives the same result.
 */
export function hasMoreToExpire(v2: V2Store, entry: Entry, clock: Pick<Clock, 'wallMs'>): boolean {
  if (!v2.hasTtlKeys || entry.type !== 'EntryNormal') return false
  const sync = peekV2Sync(entry.data)
  return sync !== undefined && !v2.expireStep(sync.Time, clock.wallMs(), sync.Sorted)
}
