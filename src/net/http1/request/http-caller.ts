import type { Duplex } from 'node:stream'

/** A FIN that follows its request within this time is a half-close, not a disconnect, ms. */
const HALF_CLOSE_MS = 50

/** When the client's FIN was read, monotonic ms; -Infinity = not yet, or before any request. */
interface ConnectionEnd {
  endedMs: number
}

const ends = new WeakMap<Duplex, ConnectionEnd>()

function endOf(socket: Duplex): ConnectionEnd {
  const known = ends.get(socket)
  if (known !== undefined) return known
  const end = { endedMs: Number.NEGATIVE_INFINITY }
  ends.set(socket, end)
  socket.once('end', () => {
    end.endedMs = performance.now()
  })
  return end
}

/**
 * The client of one HTTP request, for the queues in which its write may wait. A server sees the
 * same FIN from a client that gives up and from one that closes its sending side and still reads
 * the response. The second kind sends the FIN right after the request, so timing tells them apart.
 */
export class HttpCaller {
  readonly #socket: Duplex
  readonly #end: ConnectionEnd
  readonly #startedMs = performance.now()

  /** Create it when the request has been read. */
  constructor(socket: Duplex) {
    this.#socket = socket
    this.#end = endOf(socket)
  }

  /** Whether the client has disconnected. The request still needs a response. */
  get isAbandoned(): boolean {
    return this.#socket.destroyed || this.#end.endedMs - this.#startedMs > HALF_CLOSE_MS
  }
}
