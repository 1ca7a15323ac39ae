/** The most recent events of the whole tree, in a ring buffer that is part of snapshots. */
import { Quoter } from '../../base/format/go-json.js'
import { createV2Error, V2_CODES, type V2Error } from '../../base/v2/errors.js'
import { encodeV2Event, type V2Event, writeFileEvent } from './event.js'
import { isLongValue, type WriteText } from './text-chunks.js'

/** Number of events kept. A watcher that asks for an evicted event gets error 401. */
export const EVENT_HISTORY_MAX = 1000

type ScanResult =
  | { readonly kind: 'event'; readonly event: V2Event }
  | { readonly kind: 'none' }
  | { readonly kind: 'error'; readonly error: V2Error }

/** The ring's state as snapshots have it; slots that were never used are `undefined`. */
interface HistoryState {
  readonly events: readonly (V2Event | undefined)[]
  readonly size: number
  readonly front: number
  readonly back: number
  readonly startIndex: number
  readonly lastIndex: number
}

/**
 * Whether `event` matches a watch on `key`. The rule for hidden paths does not apply to the
 * history.
 */
function matches(event: V2Event, key: string, isRecursive: boolean): boolean {
  if (event.refresh) return false
  if (event.node.key === key) return true
  if (isRecursive && event.node.key.startsWith(key === '/' ? '/' : `${key}/`)) return true
  const isRemoval = event.action === 'delete' || event.action === 'expire'
  const removed = isRemoval && event.prevNode?.dir === true ? event.prevNode.key : undefined
  // etcd compares strings, not path elements: removing /foo also notifies a watcher of /foobar.
  return removed !== undefined && key.startsWith(removed)
}

const hasLongValue = ({ node, prevNode }: V2Event): boolean =>
  isLongValue(node.value) || isLongValue(prevNode?.value)

export class EventHistory {
  #events: (V2Event | undefined)[] = new Array(EVENT_HISTORY_MAX).fill(undefined)
  #size = 0
  #front = 0
  #back = 0
  /** Index of the oldest event; undefined = read it from that event. */
  #knownStart: number | undefined = 0
  #lastIndex = 0

  /** Appends `event`. A full ring evicts its oldest event. */
  add(event: V2Event): void {
    const capacity = this.#events.length
    this.#events[this.#back] = event
    this.#back = (this.#back + 1) % capacity
    if (this.#size === capacity) this.#front = (this.#front + 1) % capacity
    else this.#size++
    this.#lastIndex = event.node.modifiedIndex
    // Computed on demand: the oldest event is not in the CPU cache, so reading it here is slow.
    this.#knownStart = undefined
  }

  get #startIndex(): number {
    this.#knownStart ??= this.#events[this.#front]?.node.modifiedIndex ?? 0
    return this.#knownStart
  }

  /**
   * The first event at or after `index` that matches a watch on `key`. Error 401 if `index` was
   * evicted.
   */
  scan(options: {
    readonly key: string
    readonly isRecursive: boolean
    readonly index: number
    readonly storeIndex: number
  }): ScanResult {
    const { key, isRecursive, index, storeIndex } = options
    if (index < this.#startIndex) {
      const cause = `the requested history has been cleared [${this.#startIndex}/${index}]`
      return { kind: 'error', error: createV2Error(V2_CODES.eventIndexCleared, cause, storeIndex) }
    }
    if (index > this.#lastIndex) return { kind: 'none' }
    const skipped = index - this.#startIndex
    for (let at = skipped; at < this.#size; at++) {
      const event = this.#events[(this.#front + at) % this.#events.length]
      if (event !== undefined && matches(event, key, isRecursive)) return { kind: 'event', event }
    }
    return { kind: 'none' }
  }

  clone(): EventHistory {
    const copy = new EventHistory()
    copy.restore(this.state())
    return copy
  }

  state(): HistoryState {
    return {
      events: this.#events,
      size: this.#size,
      front: this.#front,
      back: this.#back,
      startIndex: this.#startIndex,
      lastIndex: this.#lastIndex,
    }
  }

  /** Restores a state, whose ring may have a different capacity than ours. */
  restore(state: HistoryState): void {
    this.#events = [...state.events]
    this.#size = state.size
    this.#front = state.front
    this.#back = state.back
    this.#knownStart = state.startIndex
    this.#lastIndex = state.lastIndex
  }

  /** Writes the JSON of `EventHistory`, and yields after each event. */
  *write(write: WriteText): Generator<void, void, void> {
    write('{"Queue":{"Events":[')
    for (const [at, event] of this.#events.entries()) {
      if (at > 0) write(',')
      if (event === undefined) write('null')
      else if (hasLongValue(event)) writeFileEvent(event, write)
      else write(encodeV2Event(event, '', new Quoter('kept')))
      if (event !== undefined) yield
    }
    const ring = `"Size":${this.#size},"Front":${this.#front},"Back":${this.#back}`
    write(`],${ring},"Capacity":${this.#events.length}},`)
    write(`"StartIndex":${this.#startIndex},"LastIndex":${this.#lastIndex}}`)
  }
}
