import { lowerBound } from '../../core/mvcc/key-index/key-tree.js'
import type { StoreEvents } from '../../core/mvcc/store-event.js'
import type { Watcher, WatcherStream } from './watcher.js'

/**
 * The synced watchers whose range contains a key that these events change. Each watcher is tested
 * with binary searches in the sorted keys, because looking up the watchers of each key would cost
 * the number of watchers times the number of keys.
 */
export function affectedWatchers(events: StoreEvents, streams: Iterable<WatcherStream>): Watcher[] {
  const singleKeys: string[] = []
  const lists: (readonly string[])[] = [singleKeys]
  for (const part of events.parts ?? events) {
    if ('keys' in part) lists.push(part.keys)
    else singleKeys.push(part.key)
  }
  singleKeys.sort()
  const isAffected = (watcher: Watcher): boolean =>
    watcher.state === 'synced' && lists.some((keys) => coversAny(watcher, keys))
  return [...streams].flatMap((stream) => [...stream.watchers()].filter(isAffected))
}

function coversAny(watcher: Watcher, sortedKeys: readonly string[]): boolean {
  const first = sortedKeys[lowerBound(sortedKeys, watcher.key)]
  return first !== undefined && watcher.covers(first)
}
