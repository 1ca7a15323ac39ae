import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { DrainState } from './drain-state.js'
import { metadataOf, type RequestHeaders } from './request-headers.js'

/** How long a new client is held, so that its other connections become ready first, ms. */
export const NEW_CLIENT_HOLD_MS = 250
/** How long a drained client is held, ms. The time doubles while the client sends nothing. */
export const HOLD_MS_MIN = 500
export const HOLD_MS_MAX = 2000
/**
 * How many times in a row a client that sends nothing is drained, which takes about a minute. The
 * limit exists because the client may be idle, or its other endpoints may be dead. If the client
 * has in fact moved, the limit costs it one call a minute.
 */
export const SILENT_DRAINS_MAX = 32
/** The fraction by which a hold may be shorter, so that it does not match a client's period. */
const JITTER = 0.25
/** How long a client that has seen the preface gets to send the calls that it has queued, ms. */
export const QUEUED_CALLS_MS = 2
/** For this many calls of `onTick`, a local request keeps its connection from being drained. */
export const PINNED_TICKS = 60
/**
 * The user agents of libraries that open another connection after GOAWAY: those for Go, Java and
 * Node.js, gRPC's C core, which Python uses, and this package's client.
 */
const RECONNECTING_AGENT = /grpc-(go|c|java-\w+|node-js)\/|etcd-client-node/

/**
 * What a request needs from the server.
 * - `quorum`: an unhealthy server cannot serve the request.
 * - `long-lived`: like `quorum`, and the call can stay open indefinitely.
 * - `local`: the client needs this particular server.
 */
export type RequestNeed = 'quorum' | 'long-lived' | 'local' | undefined

export interface DrainOptions {
  readonly state: DrainState
  /** Called for each request message, before it is decoded. */
  readonly needOf: (
    headers: RequestHeaders,
    bytes: Uint8Array,
    start: number,
    end: number,
  ) => RequestNeed
}

/** What a drainer needs from its connection. */
interface DrainedConnection {
  /** Sends GOAWAY. */
  drain(): void
  hasOpenStream(): boolean
}

/**
 * Moves one connection's client to its other endpoints while the state is active, without failing
 * a call. A connection that carries requests for a quorum is drained with GOAWAY. When the client
 * reconnects, the server's preface is held back, and gRPC uses only connections that have had one.
 *
 * A client may have no other endpoint, and a held connection does not show what it is waiting for.
 * Every hold therefore ends after a short time: the client sends the calls that it has queued, and
 * is drained again unless one of them is local.
 *
 * Some libraries reconnect only once their connection has closed, and fail every call until then.
 * An open stream would keep it open, so an unknown library is drained only while it has none.
 *
 * Node.js cannot ping after a GOAWAY, so grpc-js fails all open calls at its next keep-alive ping.
 * Its connection is left alone once it has pinged, or has made a call that may last until it does.
 */
export class ConnectionDrainer {
  readonly #options: DrainOptions
  readonly #socket: Duplex
  readonly #connection: DrainedConnection
  /** `exempt`: drained, closed, or a client that draining would harm, such as a proxy. */
  #state: 'held' | 'opening' | 'open' | 'exempt' = 'opening'
  #needsQuorum = false
  #pinnedTicks = 0
  /** How often the client was drained since its last request for a quorum. */
  #silentDrains = 0
  /** Undefined until the first request. */
  #isGrpcJs: boolean | undefined
  #reconnectsAfterGoAway = false
  /** Ends the hold, or the time for queued calls. */
  #timer: NodeJS.Timeout | undefined

  /** Must be created before anything is written to the socket. */
  constructor(options: DrainOptions, socket: Duplex, connection: DrainedConnection) {
    this.#options = options
    this.#socket = socket
    this.#connection = connection
    if (options.state.isActive) this.#hold()
  }

  /** The client has seen the preface, or has acknowledged later settings. */
  onSettingsAcknowledged(): void {
    if (this.#state !== 'opening') return
    this.#state = 'open'
    this.#drainSoon()
  }

  /** The client has opened a stream. */
  onStream(): void {
    if (this.#state !== 'open') this.stop()
  }

  /** The client has sent a ping. */
  onPing(): void {
    if (this.#isGrpcJs) this.stop()
  }

  onRequest(headers: RequestHeaders, bytes: Uint8Array, start: number, end: number): void {
    const need = this.#options.needOf(headers, bytes, start, end)
    if (this.#isGrpcJs === undefined) {
      const agent = metadataOf(headers.fields, 'user-agent') ?? ''
      this.#isGrpcJs = agent.includes('grpc-node-js/')
      this.#reconnectsAfterGoAway = RECONNECTING_AGENT.test(agent)
    }
    if (need === 'long-lived' && this.#isGrpcJs) this.stop()
    if (need === 'local') this.#pinnedTicks = PINNED_TICKS
    if (need === 'local' || need === undefined) return
    this.#silentDrains = 0
    if (this.#needsQuorum) return
    this.#needsQuorum = true
    this.#drainSoon()
  }

  /** Called about once a second. */
  onTick(): void {
    if (this.#pinnedTicks > 0) this.#pinnedTicks--
    this.update()
  }

  /** Called when `isActive` of the state has changed. */
  update(): void {
    if (!this.#options.state.isActive) this.#release()
    else if (this.#timer === undefined) this.#maybeDrain()
  }

  /** Ends a hold, and leaves the connection alone from now on. */
  stop(): void {
    this.#release()
    this.#state = 'exempt'
  }

  get #host(): string {
    return (this.#socket as Partial<Socket>).remoteAddress ?? ''
  }

  #hold(): void {
    const drains = this.#options.state.take(this.#host) ?? 0
    this.#silentDrains = drains
    this.#needsQuorum = drains > 0 && drains < SILENT_DRAINS_MAX
    this.#state = 'held'
    this.#socket.cork()
    const holdMs = Math.min(HOLD_MS_MIN * 2 ** (drains - 1), HOLD_MS_MAX)
    const delayMs = drains === 0 ? NEW_CLIENT_HOLD_MS : holdMs * (1 - JITTER * Math.random())
    this.#timer = setTimeout(() => this.#release(), delayMs)
  }

  #release(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#state !== 'held') return
    this.#state = 'opening'
    this.#socket.uncork()
  }

  #drainSoon(): void {
    if (this.#state !== 'open' || this.#timer !== undefined) return
    if (!this.#needsQuorum || !this.#options.state.isActive) return
    // A busy event loop runs its timers before it reads the calls that have arrived meanwhile.
    const afterReading = (): void => {
      this.#timer = undefined
      this.#maybeDrain()
    }
    this.#timer = setTimeout(() => setImmediate(afterReading), QUEUED_CALLS_MS)
  }

  #maybeDrain(): void {
    const { state } = this.#options
    if (this.#state !== 'open' || !this.#needsQuorum || this.#pinnedTicks > 0) return
    if (!this.#reconnectsAfterGoAway && this.#connection.hasOpenStream()) return
    if (!state.isActive || !state.tryAdd(this.#host, this.#silentDrains + 1)) return
    this.#state = 'exempt'
    this.#connection.drain()
  }
}
