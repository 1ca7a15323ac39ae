import { invariant } from '../../base/invariant.js'
import { IntervalMap } from '../../core/mvcc/interval-map.js'
import type { RecentEvents } from './recent-events.js'
import type { EventHold } from './watch-history.js'
import type { Watcher, WatcherStream } from './watcher.js'

/**
 * Holds each watcher in the collection for its state: synced, behind or parked. Only this class
 * changes a watcher's state. While any watcher is unsynced, recent events are buffered for it.
 */
export class WatcherSets {
  readonly #synced = new IntervalMap<Watcher>()
  readonly #behind = new Set<Watcher>()
  /**
   * The holds of watchers that are unsynced because of the member, and not because their client
   * reads slowly. A compaction waits for these holds.
   */
  readonly #holds = new Map<Watcher, EventHold>()
  readonly #onFirstBehind: () => void
  readonly recent: RecentEvents
  #count = 0
  #parkedCount = 0

  /** `onFirstBehind` is called when the set of watchers that are behind becomes non-empty. */
  constructor(options: Readonly<{ recent: RecentEvents; onFirstBehind: () => void }>) {
    this.recent = options.recent
    this.#onFirstBehind = options.onFirstBehind
  }

  /** Watchers in any state but closed. */
  get count(): number {
    return this.#count
  }

  /** Watchers that are behind or parked. */
  get unsyncedCount(): number {
    return this.#behind.size + this.#parkedCount
  }

  /** Synced watchers by key range. */
  get synced(): IntervalMap<Watcher> {
    return this.#synced
  }

  /** Watchers that are behind and not blocked, least recently served first. */
  get behind(): ReadonlySet<Watcher> {
    return this.#behind
  }

  /** Adds a new watcher; `revision` is the newest one that was delivered to the synced watchers. */
  add(watcher: Watcher, revision: number): void {
    this.#count++
    watcher.stream.unsyncedCount++
    if (watcher.nextRevision > revision) this.sync(watcher)
    else this.#addUnsynced(watcher, revision + 1)
  }

  /** Closes the watcher; returns false if it was already closed. */
  maybeRemove(watcher: Watcher): boolean {
    if (watcher.state === 'closed') return false
    this.#leave(watcher)
    if (watcher.state !== 'synced') watcher.stream.unsyncedCount--
    this.release(watcher)
    watcher.state = 'closed'
    this.#count--
    this.#stopKeepingWhenAllSynced()
    return true
  }

  /** Marks the watcher as caught up. */
  sync(watcher: Watcher): void {
    this.#leave(watcher)
    this.release(watcher)
    watcher.state = 'synced'
    watcher.stream.unsyncedCount--
    this.#synced.add(watcher.key, watcher.end, watcher)
    this.#stopKeepingWhenAllSynced()
  }

  /**
   * Marks the watcher as unsynced from `watcher.nextRevision`, and buffers events from `keepFrom`
   * on.
   */
  fallBehind(watcher: Watcher, keepFrom: number): void {
    invariant(watcher.state === 'synced', 'only a synced watcher falls behind')
    this.#leave(watcher)
    watcher.stream.unsyncedCount++
    this.#addUnsynced(watcher, keepFrom)
  }

  /** Keeps `hold` until the unsynced watcher has caught up, or its client has stopped reading. */
  protect(watcher: Watcher, hold: EventHold): void {
    hold.onClientProgress(watcher.stream.isBlocked ? 'active' : 'waiting')
    this.#holds.set(watcher, hold)
  }

  /** Whether the watcher's events are readable even if they are compacted. */
  isProtected(watcher: Watcher): boolean {
    return this.#holds.get(watcher)?.isReadable === true
  }

  /** Releases the watcher's hold, if it has one. */
  release(watcher: Watcher): void {
    this.#holds.get(watcher)?.release()
    this.#holds.delete(watcher)
  }

  /** The watcher was served but is still behind, so the others go first. */
  moveToBack(watcher: Watcher): void {
    invariant(watcher.state === 'behind', 'only a lagging watcher is requeued')
    this.#behind.delete(watcher)
    this.#behind.add(watcher)
  }

  /** Parks a watcher that is behind and whose stream is blocked. */
  park(watcher: Watcher): void {
    invariant(watcher.stream.isBlocked, 'watchers are parked only under backpressure')
    this.#behind.delete(watcher)
    this.#parkOrQueue(watcher)
  }

  /** The stream was unblocked, so its watchers can be served again. */
  unpark(stream: WatcherStream): void {
    for (const watcher of stream.takeParked()) {
      this.#parkedCount--
      this.#parkOrQueue(watcher)
    }
  }

  /** Removes the watcher from the collection for its state. */
  #leave(watcher: Watcher): void {
    if (watcher.state === 'synced') {
      const wasThere = this.#synced.remove(watcher.key, watcher.end, watcher)
      invariant(wasThere, 'a synced watcher is found by its range')
    } else if (watcher.state === 'behind') {
      this.#behind.delete(watcher)
    } else if (watcher.state === 'parked') {
      watcher.stream.unpark(watcher)
      this.#parkedCount--
    }
  }

  #addUnsynced(watcher: Watcher, keepFrom: number): void {
    this.recent.start(keepFrom)
    this.#parkOrQueue(watcher)
  }

  /** Parks or queues an unsynced watcher that is in no collection. */
  #parkOrQueue(watcher: Watcher): void {
    this.#holds.get(watcher)?.onClientProgress(watcher.stream.isBlocked ? 'active' : 'waiting')
    if (watcher.stream.isBlocked) {
      watcher.state = 'parked'
      watcher.stream.park(watcher)
      this.#parkedCount++
      return
    }
    watcher.state = 'behind'
    this.#behind.add(watcher)
    if (this.#behind.size === 1) this.#onFirstBehind()
  }

  #stopKeepingWhenAllSynced(): void {
    if (this.unsyncedCount === 0) this.recent.stop()
  }
}
