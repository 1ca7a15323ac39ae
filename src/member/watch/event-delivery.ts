import { isBytes } from '../../base/any-realm.js'
import type { Part } from '../../base/bytes/buffer-pool.js'
import type { StoreEvent } from '../../core/mvcc/store-event.js'
import { EventList } from './event-list.js'
import type { ResponseEncoder } from './response-encoder.js'
import type { EventField, SharedEvent } from './shared-event.js'
import type { WatchHistory } from './watch-history.js'
import type { Watcher } from './watcher.js'

/**
 * Responses are shared for watch ids below this. Most streams have few watches, numbered from 0.
 */
const SHARED_IDS = 64
const SLOT_COUNT = 2 * SHARED_IDS

/** Sends events to watchers, sharing the encoded bytes wherever they are identical. */
export class EventDelivery {
  readonly #encoder: ResponseEncoder
  readonly #prevKv: (event: StoreEvent) => Uint8Array | undefined
  readonly #pooledPrevKv: WatchHistory['pooledPrevKv']
  readonly #fragmentBytes: number
  /**
   * The responses of one event by watch id, without and with prev_kv; valid for `#sharedFor` only.
   */
  readonly #shared = new Array<readonly Part[] | undefined>(SLOT_COUNT).fill(undefined)
  readonly #usedSlots: number[] = []
  #eventsSent = 0
  #responsesSent = 0
  #sharedFor: SharedEvent | undefined = undefined

  constructor(
    options: Readonly<{
      encoder: ResponseEncoder
      prevKv: (event: StoreEvent) => Uint8Array | undefined
      pooledPrevKv: WatchHistory['pooledPrevKv']
      fragmentBytes: number
    }>,
  ) {
    this.#encoder = options.encoder
    this.#prevKv = options.prevKv
    this.#pooledPrevKv = options.pooledPrevKv
    this.#fragmentBytes = options.fragmentBytes
  }

  /** Number of events sent so far. */
  get eventsSent(): number {
    return this.#eventsSent
  }

  /** Number of responses sent so far; a fragmented response counts once. */
  get responsesSent(): number {
    return this.#responsesSent
  }

  /**
   * Sends a revision's only event to one watcher. A single event is never fragmented. `isOnly` says
   * that no other watcher receives the event now.
   */
  sendOne(watcher: Watcher, shared: SharedEvent, revision: number, isOnly = false): void {
    watcher.isQuiet = false
    watcher.sentRevision = revision
    this.#eventsSent++
    this.#responsesSent++
    const parts = isOnly
      ? this.#compose(watcher, shared, revision, true)
      : this.#partsFor(watcher, shared, revision)
    watcher.stream.send(parts, 1)
  }

  /** Clears the responses that `sendOne` cached, so that the event can be garbage-collected. */
  forget(): void {
    if (this.#sharedFor === undefined) return
    this.#sharedFor = undefined
    while (this.#usedSlots.length > 0) this.#shared[this.#usedSlots.pop() as number] = undefined
  }

  /** Encodes events for all watchers with the same `wantsPrevious`. */
  contentOf(events: readonly SharedEvent[], wantsPrevious: boolean): EventList {
    const content = new EventList()
    for (const shared of events) content.add(this.fieldOf(shared, wantsPrevious))
    return content
  }

  /** One event as a field of a response. With `isSentOnce`, the field may have a pooled part. */
  fieldOf(shared: SharedEvent, wantsPrevious: boolean, isSentOnce = false): EventField {
    if (!wantsPrevious) return shared.plain()
    const pooled = isSentOnce && shared.lacksPrevious && this.#pooledPrevKv(shared.event)
    return pooled ? shared.forOnlyReceiver(pooled) : shared.withPrevious(this.#prevKv)
  }

  /**
   * Sends several events to one watcher, in fragments if the response is large and it requested
   * them.
   */
  sendMany(watcher: Watcher, content: EventList, revision: number): void {
    watcher.isQuiet = false
    watcher.sentRevision = revision
    const { count, bytes } = content
    this.#eventsSent += count
    this.#responsesSent++
    const head = this.#encoder.head(revision, watcher.id, false)
    const isBig = head.length + bytes >= this.#fragmentBytes
    if (isBig && count > 1 && watcher.settings.wantsFragments) {
      this.#sendFragments(watcher, content, revision)
    } else {
      watcher.stream.send([head, ...content.parts], count)
    }
  }

  /** All fragments but the last have `fragment` set. */
  #sendFragments(watcher: Watcher, content: EventList, revision: number): void {
    const bytesMax = this.#fragmentBytes - this.#encoder.head(revision, watcher.id, true).length
    const fragments = content.fragmentParts(bytesMax)
    for (const parts of fragments) {
      const isLast = parts === fragments.at(-1)
      const head = this.#encoder.head(revision, watcher.id, !isLast)
      watcher.stream.send([head, ...parts], isLast ? content.count : 0)
    }
  }

  #partsFor(watcher: Watcher, shared: SharedEvent, revision: number): readonly Part[] {
    const { id } = watcher
    const { wantsPrevious } = watcher.settings
    if (id < 0 || id >= SHARED_IDS) return this.#compose(watcher, shared, revision)
    this.#shareFor(shared)
    const slot = wantsPrevious ? id + SHARED_IDS : id
    let parts = this.#shared[slot]
    if (parts === undefined) {
      parts = this.#compose(watcher, shared, revision)
      this.#shared[slot] = parts
      this.#usedSlots.push(slot)
    }
    return parts
  }

  #compose(
    watcher: Watcher,
    shared: SharedEvent,
    revision: number,
    isSentOnce = false,
  ): readonly Part[] {
    const head = this.#encoder.head(revision, watcher.id, false)
    const field = this.fieldOf(shared, watcher.settings.wantsPrevious, isSentOnce)
    return isBytes(field) ? [head, field] : [head, ...field.parts]
  }

  #shareFor(shared: SharedEvent): void {
    if (this.#sharedFor === shared) return
    this.forget()
    this.#sharedFor = shared
  }
}
