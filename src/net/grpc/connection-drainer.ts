import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { DrainState } from './drain-state.js'
import type { RequestHeaders } from './request-headers.js'

/** How long a new client is held, so that its other connections become ready first, ms. */
export const NEW_CLIENT_HOLD_MS = 250
/** How long a drained client is held, ms. The time doubles while the client sends nothing. */
export const HOLD_MS_MIN = 500
export const HOLD_MS_MAX = 2000
/** The fraction by which a hold may be shorter, so that it does not match a client's period. */
const JITTER = 0.25
/** How long a client that has seen the preface gets to send the calls that it has queued, ms. */
export const QUEUED_CALLS_MS = 2
/** For this many calls of `onTick`, a local request keeps its connection from being drained. */
export const PINNED_TICKS = 60

/** `quorum`: an unhealthy server cannot serve it. `local`: its client needs this very server. */
export type RequestNeed = 'quorum' | 'local' | undefined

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

/**
 * Moves one connection's client to its other endpoints while the state is active, without failing
 * a call. A connection that carries requests for a quorum is drained with GOAWAY. When the client
 * reconnects, the server's preface is held back, and gRPC uses only connections that have had one.
 *
 * A client may have no other endpoint, and a held connection does not show what it is waiting for.
 * Every hold therefore ends after a short time: the client sends the calls that it has queued, and
 * is drained again unless one of them is local.
 */
export class ConnectionDrainer {
  readonly #options: DrainOptions
  readonly #socket: Duplex
  readonly #drain: () => void
  /** `exempt`: drained, closed, or a client that does not wait for the preface, such as a proxy. */
  #state: 'held' | 'opening' | 'open' | 'exempt' = 'opening'
  #needsQuorum = false
  #pinnedTicks = 0
  #nextHoldMs = HOLD_MS_MIN
  /** Ends the hold, or the time for queued calls. */
  #timer: NodeJS.Timeout | undefined

  /** Must be created before anything is written to the socket. `drain` sends GOAWAY. */
  constructor(options: DrainOptions, socket: Duplex, drain: () => void) {
    this.#options = options
    this.#socket = socket
    this.#drain = drain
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

  onRequest(headers: RequestHeaders, bytes: Uint8Array, start: number, end: number): void {
    const need = this.#options.needOf(headers, bytes, start, end)
    if (need === 'local') this.#pinnedTicks = PINNED_TICKS
    if (need !== 'quorum') return
    this.#nextHoldMs = HOLD_MS_MIN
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
    const holdMs = this.#options.state.take(this.#host)
    if (holdMs !== undefined) {
      this.#needsQuorum = true
      this.#nextHoldMs = Math.min(2 * holdMs, HOLD_MS_MAX)
    }
    this.#state = 'held'
    this.#socket.cork()
    const delayMs =
      holdMs === undefined ? NEW_CLIENT_HOLD_MS : holdMs * (1 - JITTER * Math.random())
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
    if (!state.isActive || !state.tryAdd(this.#host, this.#nextHoldMs)) return
    this.#state = 'exempt'
    this.#drain()
  }
}
