import type { WatchResponse } from './messages.js'
import { CallFailure, parseStreamLine } from './responses.js'

/** The API's watch create request. */
export type WatchRequest = Readonly<{
  key: string
  range_end?: string
  start_revision?: string
}>

/** Maximum unread responses per watch. On overflow the watch fails, and its reader resumes it. */
const BUFFERED_MAX = 10_000
/** A proxy may drop the WebSocket handshake without responding. */
const OPEN_TIMEOUT_MS = 5000
/** The watch id of responses that belong to no watch. */
const NO_WATCH = '-1'

type Watcher = ReadableStreamDefaultController<WatchResponse>

/** Rejects if the browser rejects the arguments. Resolves to undefined if the connection fails. */
function openSocket(url: URL, protocols: string[]): Promise<WebSocket | undefined> {
  return new Promise((resolve) => {
    const socket = new WebSocket(url, protocols)
    const timer = setTimeout(() => socket.close(), OPEN_TIMEOUT_MS)
    socket.addEventListener('open', () => {
      clearTimeout(timer)
      resolve(socket)
    })
    socket.addEventListener('close', () => {
      clearTimeout(timer)
      resolve(undefined)
    })
  })
}

/**
 * Multiplexes watches over one WebSocket. Browsers allow six HTTP/1.1 connections per host across
 * all tabs, but hundreds of WebSockets.
 */
export class WatchSocket {
  readonly #socket: WebSocket
  /** Watchers that await their create response. The responses arrive in this order. */
  readonly #pending: Watcher[] = []
  readonly #watchers = new Map<string, Watcher>()
  /** Cancelled watchers, whose create response may still arrive. */
  readonly #cancelled = new WeakSet<Watcher>()

  private constructor(socket: WebSocket) {
    this.#socket = socket
    socket.addEventListener('message', ({ data }) => this.#onMessage(String(data)))
    socket.addEventListener('close', () => this.#end())
  }

  /** Undefined if the connection fails: the member may be down, or a proxy blocks WebSockets. */
  static async open(url: URL, protocols: string[]): Promise<WatchSocket | undefined> {
    // A token may contain characters that are invalid in a subprotocol name.
    const socket = await openSocket(url, protocols).catch(() => undefined)
    return socket === undefined ? undefined : new WatchSocket(socket)
  }

  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN
  }

  /**
   * Starts a watch. Cancelling the stream ends it, and the connection closes with its last watch.
   */
  watch(create_request: WatchRequest): ReadableStream<WatchResponse> {
    let watcher: Watcher
    const source = {
      start: (controller: Watcher): void => {
        watcher = controller
        this.#pending.push(controller)
        this.#socket.send(JSON.stringify({ create_request }))
      },
      cancel: () => this.#removeWatcher(watcher),
    }
    return new ReadableStream(source, { highWaterMark: BUFFERED_MAX })
  }

  /** Once all watches have caught up, each gets a response with no events and the revision. */
  requestProgress(): void {
    if (this.isOpen) this.#socket.send('{"progress_request":{}}')
  }

  #onMessage(text: string): void {
    let response: WatchResponse
    try {
      response = parseStreamLine<WatchResponse>(text)
    } catch (error) {
      this.#end(error)
      return
    }
    const id = response.watch_id ?? '0'
    if (id === NO_WATCH && response.created !== true && response.canceled !== true) {
      for (const watcher of this.#watchers.values()) watcher.enqueue(response)
      return
    }
    const watcher = response.created === true ? this.#pending.shift() : this.#watchers.get(id)
    if (watcher === undefined) return
    if (this.#cancelled.has(watcher)) {
      if (response.canceled !== true) this.#cancel(id)
      return
    }
    if (id !== NO_WATCH) this.#watchers.set(id, watcher)
    if ((watcher.desiredSize ?? 0) <= 0) {
      watcher.error(
        new CallFailure('unreachable', 'Events arrived faster than the console could show them.'),
      )
      this.#removeWatcher(watcher)
      return
    }
    watcher.enqueue(response)
    if (response.canceled !== true) return
    watcher.close()
    this.#watchers.delete(id)
    this.closeIfIdle()
  }

  #removeWatcher(watcher: Watcher): void {
    this.#cancelled.add(watcher)
    for (const [id, other] of this.#watchers) {
      if (other !== watcher) continue
      this.#watchers.delete(id)
      this.#cancel(id)
    }
    this.closeIfIdle()
  }

  #cancel(watch_id: string): void {
    if (this.isOpen) this.#socket.send(JSON.stringify({ cancel_request: { watch_id } }))
  }

  /** Closes the connection if it has no watches. */
  closeIfIdle(): void {
    const hasPending = this.#pending.some((watcher) => !this.#cancelled.has(watcher))
    if (this.#watchers.size === 0 && !hasPending) this.#socket.close()
  }

  #end(reason: unknown = new CallFailure('unreachable', 'The connection was lost.')): void {
    const watchers = [...this.#pending, ...this.#watchers.values()]
    this.#pending.length = 0
    this.#watchers.clear()
    for (const watcher of watchers) if (!this.#cancelled.has(watcher)) watcher.error(reason)
    this.#socket.close()
  }
}
