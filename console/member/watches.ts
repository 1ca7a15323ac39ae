import type { WatchResponse } from './messages.js'
import { CREDENTIALS_HEADER } from './responses.js'
import { type WatchRequest, WatchSocket } from './watch-socket.js'

/** The part of `document` that this module uses. */
export interface Visibility {
  readonly hidden: boolean
  addEventListener(type: 'visibilitychange', listener: () => void): void
  removeEventListener(type: 'visibilitychange', listener: () => void): void
}
const ALWAYS_VISIBLE: Visibility = {
  hidden: false,
  addEventListener: () => undefined,
  removeEventListener: () => undefined,
}

export interface WatchesOptions {
  /** The member's base URL; ends with `/`. */
  readonly base: URL
  /** The token of the signed-in user. */
  readonly token: () => string | undefined
  /** The fallback: watches over a streaming HTTP response, which occupies a browser connection. */
  readonly stream: (request: WatchRequest, signal: AbortSignal) => AsyncIterable<WatchResponse>
  /** The page's visibility. Default: always visible. */
  readonly visibility?: Visibility | undefined
}

/** The revision at which to resume a watch after this response. */
export function revisionAfter(
  response: WatchResponse,
  before: string | undefined,
): string | undefined {
  const { events = [], created, header } = response
  const last = events.at(-1)?.kv.mod_revision
  if (last !== undefined) return String(BigInt(last) + 1n)
  // A watch that starts at a past revision has not yet delivered the events up to the header's.
  const isNow = created === true && before === undefined && header.revision !== undefined
  return isNow ? String(BigInt(header.revision ?? 0) + 1n) : before
}

/** The page's watches: over one WebSocket, or as HTTP streams if a proxy blocks WebSockets. */
export class Watches {
  readonly #options: WatchesOptions
  #socket:
    | Readonly<{ token: string | undefined; opened: Promise<WatchSocket | undefined> }>
    | undefined

  constructor(options: WatchesOptions) {
    this.#options = options
  }

  /** Yields watch responses until `signal` aborts. Throws if the watch fails. */
  async *watch(
    request: WatchRequest,
    signal: AbortSignal,
  ): AsyncGenerator<WatchResponse, void, void> {
    const socket = await this.#open()
    if (signal.aborted) socket?.closeIfIdle()
    signal.throwIfAborted()
    if (socket === undefined) yield* this.#streamed(request, signal)
    else yield* readStream(socket.watch(request), signal)
  }

  /** Has no effect on watches over HTTP streams. */
  requestProgress(): void {
    void this.#socket?.opened.then((socket) => socket?.requestProgress())
  }

  /** Returns the current user's socket, and reconnects if it has closed. */
  async #open(): Promise<WatchSocket | undefined> {
    const token = this.#options.token()
    const before = this.#socket
    if (before !== undefined && before.token === token) {
      const socket = await before.opened
      if (socket?.isOpen === true) return socket
      // Another watch has started to reconnect in the meantime.
      if (this.#socket !== before) return this.#open()
    }
    const url = new URL('v3/watch', this.#options.base)
    url.protocol = url.protocol.replace('http', 'ws')
    // Browsers cannot set WebSocket headers, so the header's name and value are sent as
    // subprotocols.
    const protocols = [CREDENTIALS_HEADER, ...(token === undefined ? [] : [token])]
    this.#socket = { token, opened: WatchSocket.open(url, protocols) }
    return this.#socket.opened
  }

  /** Releases the connection while the page is hidden, because other tabs may need it. */
  async *#streamed(request: WatchRequest, signal: AbortSignal): AsyncGenerator<WatchResponse> {
    const { stream, visibility = ALWAYS_VISIBLE } = this.#options
    let from = request.start_revision
    for (;;) {
      await untilVisible(visibility, signal)
      const hidden = new AbortController()
      const abortIfHidden = (): void => {
        if (visibility.hidden) hidden.abort()
      }
      visibility.addEventListener('visibilitychange', abortIfHidden)
      try {
        const again = { ...request, ...(from !== undefined && { start_revision: from }) }
        for await (const response of stream(again, AbortSignal.any([signal, hidden.signal]))) {
          from = revisionAfter(response, from)
          yield response
        }
        return
      } catch (error) {
        if (signal.aborted || !hidden.signal.aborted) throw error
      } finally {
        visibility.removeEventListener('visibilitychange', abortIfHidden)
      }
    }
  }
}

function untilVisible(visibility: Visibility, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      if (visibility.hidden && !signal.aborted) return
      visibility.removeEventListener('visibilitychange', end)
      signal.removeEventListener('abort', end)
      if (signal.aborted) reject(signal.reason)
      else resolve()
    }
    visibility.addEventListener('visibilitychange', end)
    signal.addEventListener('abort', end)
    end()
  })
}

async function* readStream<Item>(
  stream: ReadableStream<Item>,
  signal: AbortSignal,
): AsyncGenerator<Item, void, void> {
  const reader = stream.getReader()
  const cancel = (): void => void reader.cancel().catch(() => undefined)
  signal.addEventListener('abort', cancel)
  try {
    for (;;) {
      const { done, value } = await reader.read()
      signal.throwIfAborted()
      if (done) return
      yield value
    }
  } finally {
    signal.removeEventListener('abort', cancel)
    cancel()
  }
}
