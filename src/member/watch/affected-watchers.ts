import { lowerBound } from '../../base/collections/lower-bound.js'
import type { KeyList } from '../../base/keys/key-list.js'
import type { StoreEvents } from '../../core/mvcc/store-event.js'
import type { Watcher, WatcherStream } from './watcher.js'

/** Ascending keys in chunks, and the last key of each chunk. */
interface SortedChunks {
  readonly chunks: KeyList[]
  readonly lasts: string[]
}

/**
 * The synced watchers whose range contains a key that these events change. Each watcher is tested
 * with binary searches in the sorted keys, because looking up the watchers of each key would cost
 * the number of watchers times the number of keys.
 */
export function affectedWatchers(events: StoreEvents, streams: Iterable<WatcherStream>): Watcher[] {
  const singleKeys: string[] = []
  const deletions: SortedChunks[] = []
  for (const part of events.parts ?? events) {
    if (!('keys' in part)) {
      singleKeys.push(part.key)
      continue
    }
    // The slices of a large deletion continue each other.
    const previous = deletions.at(-1)
    const last = part.keys.keyAt(part.keys.length - 1) as string
    if (
      previous !== undefined &&
      (previous.lasts.at(-1) as string) < (part.keys.keyAt(0) as string)
    ) {
      previous.chunks.push(part.keys)
      previous.lasts.push(last)
    } else deletions.push({ chunks: [part.keys], lasts: [last] })
  }
  singleKeys.sort()
  const isAffected = (watcher: Watcher): boolean =>
    watcher.state === 'synced' &&
    (covers(watcher, singleKeys[lowerBound(singleKeys, watcher.key)]) ||
      deletions.some(({ chunks, lasts }) => {
        const chunk = chunks[lowerBound(lasts, watcher.key)]
        return covers(watcher, chunk?.keyAt(chunk.lowerBound(watcher.key)))
      }))
  return [...streams].flatMap((stream) => [...stream.watchers()].filter(isAffected))
}

const covers = (watcher: Watcher, key: string | undefined): boolean =>
  key !== undefined && watcher.covers(key)
