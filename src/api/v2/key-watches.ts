/**
 * v2 watches: long polls and streams. A waiting client costs its connection, one store watcher and
 * one callback, but no timer. Events for a slow client stay in the watcher's queue; when the queue
 * is full, the watcher ends.
 */

import type { V2Event } from '../../core/v2store/event.js'
import type { V2Watcher } from '../../core/v2store/watcher-hub.js'
import type { ChunkListener, ChunkWriter, Reply } from '../../net/http1/response/reply.js'
import type { HeaderList } from '../../net/http1/response/send.js'
import { setInterval } from '../../platform/timers.js'
import type { KeyOperation } from './key-request.js'
import { eventLine, sendV2Error } from './key-response.js'
import type { V2Source } from './source.js'

/** Waiters served per event-loop iteration, so that one event cannot stall the server. */
export const WAITERS_PER_BATCH_MAX = 512
/** Interval of the check for a newly installed snapshot, ms. One timer serves all waiters. */
const STORE_CHECK_MS = 1000

/** Receives the notifications of a waiter. */
interface WaiterHost {
  onReadable(waiter: Waiter): void
  onGone(waiter: Waiter): void
}

/** One waiting client. There may be tens of thousands, so it holds as little as possible. */
class Waiter implements ChunkListener {
  readonly #host: WaiterHost
  readonly path: string
  readonly isRecursive: boolean
  readonly isStream: boolean
  readonly sinceIndex: number
  /** `writer` and `watcher` are set right after construction; no event is sent before that. */
  writer: ChunkWriter | undefined
  watcher: V2Watcher | undefined
  isQueued = false

  constructor(host: WaiterHost, operation: KeyOperation) {
    this.#host = host
    this.path = operation.Path
    this.isRecursive = operation.Recursive
    this.isStream = operation.Stream
    this.sinceIndex = operation.Since
  }

  readonly onReadable = (): void => {
    if (this.writer !== undefined) this.#host.onReadable(this)
  }

  onClosed(): void {
    this.#host.onGone(this)
  }

  onDrained(): void {
    this.#host.onReadable(this)
  }
}

export class KeyWaiters implements WaiterHost {
  readonly #source: V2Source
  readonly #open = new Set<Waiter>()
  #store: ReturnType<V2Source['store']>
  #readable: Waiter[] = []
  #isScheduled = false
  #timer: NodeJS.Timeout | undefined
  #lastEvent: V2Event | undefined
  #lastText = ''

  constructor(source: V2Source) {
    this.#source = source
    this.#store = source.store()
  }

  /** Number of waiting clients. */
  get count(): number {
    return this.#open.size
  }

  /** Starts a watch. Responds at once with an error or an event from the history, or else later. */
  open(reply: Reply, headers: HeaderList, operation: KeyOperation): void {
    // The client may have disconnected during the password check.
    if (reply.isGone) {
      reply.drop()
      return
    }
    this.followStore()
    const waiter = new Waiter(this, operation)
    const result = this.#store.watch(waiter)
    if (result.kind === 'error') {
      sendV2Error(reply, headers, result.error)
      return
    }
    const { watcher } = result
    waiter.watcher = watcher
    const source = this.#source
    const indexes = {
      etcdIndex: watcher.startIndex,
      raftIndex: source.raftIndex(),
      term: source.term(),
    }
    const writer = reply.beginWatch(headers, indexes, waiter)
    waiter.writer = writer
    this.#open.add(waiter)
    this.#timer ??= setInterval(() => this.followStore(), STORE_CHECK_MS).unref()
    this.#deliver(waiter)
    if (this.#open.has(waiter)) writer.flush()
  }

  /** Queues the waiter, so that it is served after the apply that produced the event. */
  onReadable(waiter: Waiter): void {
    if (waiter.isQueued) return
    waiter.isQueued = true
    this.#readable.push(waiter)
    if (this.#isScheduled) return
    this.#isScheduled = true
    setImmediate(() => this.#serve())
  }

  #serve(): void {
    const batch = this.#readable.slice(0, WAITERS_PER_BATCH_MAX)
    this.#readable = this.#readable.slice(WAITERS_PER_BATCH_MAX)
    this.#isScheduled = this.#readable.length > 0
    for (const waiter of batch) {
      waiter.isQueued = false
      if (this.#open.has(waiter)) this.#deliver(waiter)
    }
    this.#lastEvent = undefined
    this.#lastText = ''
    if (this.#isScheduled) setImmediate(() => this.#serve())
  }

  #deliver(waiter: Waiter): void {
    const { writer, watcher } = waiter
    if (writer === undefined || watcher === undefined) return
    while (!writer.needsDrain) {
      const event = watcher.take()
      if (event === undefined) {
        if (watcher.isEnded) this.#end(waiter, '')
        return
      }
      const text = this.#encode(event)
      if (!watcher.isStream) {
        this.#end(waiter, text)
        return
      }
      writer.write(text)
    }
  }

  /** Encodes an event once for all of its waiters. */
  #encode(event: V2Event): string {
    if (this.#lastEvent !== event) {
      this.#lastEvent = event
      this.#lastText = eventLine(event)
    }
    return this.#lastText
  }

  #end(waiter: Waiter, text: string): void {
    this.onGone(waiter)
    waiter.writer?.end(text)
  }

  /** Removes a waiter that has ended or disconnected. */
  onGone(waiter: Waiter): void {
    waiter.watcher?.remove()
    this.#open.delete(waiter)
    if (this.#open.size > 0 || this.#timer === undefined) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  /**
   * Installing a snapshot replaces the v2 store. This moves the watchers to the new store, from the
   * index where the old one ended. A watcher that has missed more than the new history holds is
   * ended, so that its client retries.
   */
  followStore(): void {
    const store = this.#source.store()
    if (store === this.#store) return
    const nextIndex = this.#store.index + 1
    this.#store = store
    for (const waiter of [...this.#open]) this.#move(waiter, nextIndex)
  }

  #move(waiter: Waiter, nextIndex: number): void {
    const { watcher } = waiter
    if (watcher === undefined || watcher.isEnded) return
    if (this.#store.adopt(watcher, nextIndex) !== undefined) this.#end(waiter, '')
  }

  /** Ends all watches with an empty body, which makes clients retry. */
  closeAll(): void {
    for (const waiter of [...this.#open]) this.#end(waiter, '')
  }
}
