/** The v2 watchers, and the event history that serves watches starting in the past. */
import { invariant } from '../../base/invariant.js'
import type { V2Error } from '../../base/v2/errors.js'
import type { V2Event } from './event.js'
import { EventHistory } from './event-history.js'
import { isHiddenBelow } from './node-path.js'

/**
 * Maximum queued events per watcher. One more removes the watcher, because it has missed an event.
 */
export const WATCHER_QUEUE_MAX = 100

export interface WatchOptions {
  /** A clean path. */
  readonly key: string
  /** Also everything below `key`. */
  readonly isRecursive: boolean
  /** Keep watching after the first event. */
  readonly isStream: boolean
  /** Events at this index or later. */
  readonly sinceIndex: number
  /**
   * Called when an event was queued or the watcher ended by itself. Not called for events that are
   * already queued when `watch` returns, so call `take` once then. It runs during an apply and must
   * not change the store.
   */
  readonly onReadable: () => void
}

/**
 * One watcher, with a queue of events.
 *
 * States: `watching` → `ended`. It ends after its first event unless it is a stream, when its queue
 * overflows, when it is removed, and immediately if the history already had its event. A quirk of
 * etcd: a stream served from the history stays open but gets no further events.
 */
export class V2Watcher {
  /** The store's index when the watcher was made. */
  readonly startIndex: number
  readonly isRecursive: boolean
  readonly isStream: boolean
  readonly sinceIndex: number
  /** The path that is watched. */
  readonly key: string
  readonly #onReadable: () => void
  readonly #queue: V2Event[] = []
  /** The hub that the watcher is registered with. */
  #hub: WatcherHub | undefined
  #isEnded = false

  /**
   * `first` is an event from the history. In that case the watcher is not registered with a hub.
   */
  constructor(
    options: WatchOptions,
    startIndex: number,
    start: { readonly hub: WatcherHub } | { readonly first: V2Event },
  ) {
    this.startIndex = startIndex
    this.key = options.key
    this.isRecursive = options.isRecursive
    this.isStream = options.isStream
    this.sinceIndex = options.sinceIndex
    this.#onReadable = options.onReadable
    if ('hub' in start) {
      this.#hub = start.hub
    } else {
      this.#queue.push(start.first)
      this.#isEnded = !this.isStream
    }
  }

  /** The next event, oldest first; `undefined` when none waits. */
  take(): V2Event | undefined {
    return this.#queue.shift()
  }

  /** The events that have not been taken yet, oldest first. */
  get queued(): readonly V2Event[] {
    return this.#queue
  }

  /** Whether nothing will be queued any more. What is queued can still be taken. */
  get isEnded(): boolean {
    return this.#isEnded
  }

  /** Stops watching. Idempotent. */
  remove(): void {
    this.#isEnded = true
    this.#hub?.leave(this)
    this.#hub = undefined
  }

  /** Moves from the current hub to `hub`, which has already registered it. */
  moveTo(hub: WatcherHub): void {
    this.#hub?.leave(this)
    this.#hub = hub
  }

  /** Queues an event; called by the hub. A full queue drops the event and ends the watcher. */
  offer(event: V2Event): void {
    invariant(!this.#isEnded, 'a closed watcher receives no events')
    if (this.#queue.length < WATCHER_QUEUE_MAX) this.#queue.push(event)
    else this.remove()
    if (!this.isStream) this.remove()
    this.#onReadable()
  }
}

export type WatchResult =
  | { readonly kind: 'watcher'; readonly watcher: V2Watcher }
  | { readonly kind: 'error'; readonly error: V2Error }

export class WatcherHub {
  history = new EventHistory()
  readonly #watchers = new Map<string, Set<V2Watcher>>()
  #count = 0

  /** Number of registered watchers. The callers bound it: there is one per open request. */
  get count(): number {
    return this.#count
  }

  /** The paths that have watchers. */
  readonly paths = (): Iterable<string> => this.#watchers.keys()

  /**
   * Registers a watcher, or serves it from the history. Error 401 when the index is no longer kept.
   */
  watch(options: WatchOptions, storeIndex: number): WatchResult {
    const found = this.history.scan({ ...options, index: options.sinceIndex, storeIndex })
    if (found.kind === 'error') return found
    if (found.kind === 'event') {
      const first = { ...found.event, etcdIndex: storeIndex }
      return { kind: 'watcher', watcher: new V2Watcher(options, storeIndex, { first }) }
    }
    const watcher = new V2Watcher(options, storeIndex, { hub: this })
    this.#put(watcher)
    return { kind: 'watcher', watcher }
  }

  /**
   * Adopts a watcher from the hub of the store that this one replaces. It gets the events in the
   * history from `nextIndex` on, and then waits here. Earlier events stay in its queue. If the
   * history starts later, the watcher has missed events: it is removed with error 401.
   */
  adopt(watcher: V2Watcher, nextIndex: number, storeIndex: number): V2Error | undefined {
    const { key, isRecursive } = watcher
    this.#put(watcher)
    watcher.moveTo(this)
    let index = Math.max(watcher.sinceIndex, nextIndex)
    while (!watcher.isEnded) {
      const found = this.history.scan({ key, isRecursive, index, storeIndex })
      if (found.kind === 'none') break
      if (found.kind === 'error') {
        watcher.remove()
        return found.error
      }
      const { event } = found
      if (!isHiddenBelow(key, event.node.key)) watcher.offer(event)
      index = event.node.modifiedIndex + 1
    }
    return undefined
  }

  #put(watcher: V2Watcher): void {
    const others = this.#watchers.get(watcher.key)
    if (others === undefined) this.#watchers.set(watcher.key, new Set([watcher]))
    else others.add(watcher)
    this.#count++
  }

  /** Unregisters a watcher; called by the watcher itself. */
  leave(watcher: V2Watcher): void {
    const watchers = this.#watchers.get(watcher.key)
    invariant(watchers?.delete(watcher) === true, 'only a registered watcher is removed')
    this.#count--
    invariant(this.#count >= 0, 'a watcher is removed once')
    if (watchers.size === 0) this.#watchers.delete(watcher.key)
  }

  /** Records `event` and notifies the watchers of its path and of every path above. */
  notify(event: V2Event): void {
    this.history.add(event)
    if (this.#count === 0) return
    const key = event.node.key
    this.notifyAt(event, '/', false)
    for (let at = key.indexOf('/', 1); at !== -1; at = key.indexOf('/', at + 1)) {
      this.notifyAt(event, key.slice(0, at), false)
    }
    if (key.length > 1) this.notifyAt(event, key, false)
  }

  /**
   * Notifies the watchers of `path`. `isRemoved`: the node at `path` was removed with the event's
   * node.
   */
  notifyAt(event: V2Event, path: string, isRemoved: boolean): void {
    const watchers = this.#count === 0 ? undefined : this.#watchers.get(path)
    if (watchers === undefined) return
    const isOwnPath = event.node.key === path
    if (!isOwnPath && isHiddenBelow(path, event.node.key)) return
    for (const watcher of [...watchers]) {
      const isWanted = watcher.isRecursive || isOwnPath || isRemoved
      const isLateEnough = event.node.modifiedIndex >= watcher.sinceIndex
      if (!watcher.isEnded && isWanted && isLateEnough) watcher.offer(event)
    }
  }
}
