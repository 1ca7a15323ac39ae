import type { IntervalMap } from '../../core/mvcc/interval-map.js'
import { lowerBound } from '../../core/mvcc/key-index/key-tree.js'
import type { StoreEvents } from '../../core/mvcc/store-event.js'
import type { Watcher, WatcherStream } from './watcher.js'

/**
 * The synced watchers whose range has a key that these events change. A bulk deletion costs one
 * binary search for each watcher, instead of one lookup for each key.
 */
export function affectedWatchers(
  events: StoreEvents,
  synced: IntervalMap<Watcher>,
  streams: Iterable<WatcherStream>,
): Set<Watcher> {
  const affected = new Set<Watcher>()
  const add = (watcher: Watcher): void => void affected.add(watcher)
  for (const part of events.parts ?? events) {
    if (!('keys' in part)) {
      synced.forEachMatch(part.key, add)
      continue
    }
    for (const stream of streams) {
      for (const watcher of stream.watchers()) {
        if (watcher.state === 'synced' && coversAny(watcher, part.keys)) add(watcher)
      }
    }
  }
  return affected
}

function coversAny({ key, end }: Watcher, sortedKeys: readonly string[]): boolean {
  const first = sortedKeys[lowerBound(sortedKeys, key)]
  if (first === undefined) return false
  return end === '' ? first === key : end === '\0' || first < end
}
