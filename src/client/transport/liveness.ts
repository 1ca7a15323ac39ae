import type { ClientSession } from '../../net/http2/client/session.js'
import { monotonicMs, setTimeout } from '../../platform/timers.js'

/**
 * Bounds of the time without data after which a probe is sent, ms. A request resets that time to
 * the minimum, and each probe doubles it.
 */
const QUIET_MS_MIN = 400
const QUIET_MS_MAX = 6000
/** A probe times out after this time plus two round trips. */
const PROBE_TIMEOUT_MS = 1000
/** A round trip that is shorter than this needs no second measurement. */
const SLOW_ROUND_TRIP_MS = 100
/** A silent session is replaced after this time, because TCP may take minutes to recover. */
const SILENT_MS_MAX = 10_000

/**
 * - `idle`: no data is expected.
 * - `waiting`: a call is open, or nothing has arrived since the last request.
 * - `probing`: the server was quiet for too long, and must acknowledge a probe.
 * - `silent`: the probe timed out. Any data from the server leads back to `waiting`.
 */
type State = 'idle' | 'waiting' | 'probing' | 'silent' | 'closed'

export interface LivenessOptions {
  readonly session: Pick<ClientSession, 'probe' | 'streamCount'>
  /** The time that connecting took, as a first estimate of the round trip. */
  readonly connectMs: number
  /** `isSilent` has changed. */
  readonly onChange: () => void
  /** The session has been silent for so long that a new one should be tried. */
  readonly onExpired: () => void
}

/**
 * Detects a frozen or unreachable server on one session. The server's HTTP/2 layer acknowledges a
 * probe, so the duration of a call has no influence.
 */
export class Liveness {
  readonly #options: LivenessOptions
  #state: State = 'idle'
  #quietSinceMs = 0
  #quietMs = QUIET_MS_MIN
  #roundTripMs = 0
  /**
   * Whether a response is outstanding. It stays true after the call has ended, so that calls with a
   * short timeout lead to a probe too.
   */
  #expectsData = false
  #timer: NodeJS.Timeout | undefined

  constructor(options: LivenessOptions) {
    this.#options = options
    this.#onRoundTrip(options.connectMs)
  }

  get isSilent(): boolean {
    return this.#state === 'silent'
  }

  onRequest(): void {
    const hasBackedOff = this.#state === 'waiting' && this.#quietMs > QUIET_MS_MIN
    this.#expectsData = true
    this.#quietMs = QUIET_MS_MIN
    if (this.#state !== 'idle' && !hasBackedOff) return
    this.#quietSinceMs = monotonicMs()
    this.#wait()
  }

  onData(): void {
    this.#expectsData = false
    this.#quietSinceMs = monotonicMs()
    const wasSilent = this.isSilent
    if (wasSilent || this.#state === 'probing') this.#wait()
    if (wasSilent) this.#options.onChange()
  }

  close(): void {
    this.#enter('closed')
  }

  #wait(): void {
    const leftMs = Math.ceil(this.#quietSinceMs + this.#quietMs - monotonicMs())
    if (!this.#expectsData && this.#options.session.streamCount === 0) this.#enter('idle')
    else if (leftMs > 0) this.#enter('waiting', () => this.#wait(), leftMs)
    else this.#probe()
  }

  #probe(): void {
    this.#quietMs = Math.min(this.#quietMs * 2, QUIET_MS_MAX)
    const timeoutMs = Math.min(PROBE_TIMEOUT_MS + 2 * this.#roundTripMs, SILENT_MS_MAX)
    // If this process was blocked, the acknowledgement is read only after the timers have run.
    this.#enter('probing', () => setImmediate(() => this.#onProbeTimeout()), timeoutMs)
    this.#measure()
  }

  #measure(): void {
    const sentMs = monotonicMs()
    this.#options.session.probe(() => this.#onRoundTrip(monotonicMs() - sentMs))
  }

  #onRoundTrip(ms: number): void {
    // A second sample distinguishes a slow link from a server that had paused.
    if (ms > Math.max(SLOW_ROUND_TRIP_MS, 2 * this.#roundTripMs)) this.#measure()
    this.#roundTripMs = Math.ceil(ms)
  }

  #onProbeTimeout(): void {
    if (this.#state !== 'probing') return
    this.#enter('silent', this.#options.onExpired, SILENT_MS_MAX)
    this.#options.onChange()
  }

  #enter(state: State, onTimeout?: () => void, timeoutMs = 0): void {
    this.#state = state
    clearTimeout(this.#timer)
    this.#timer = onTimeout && setTimeout(onTimeout, timeoutMs)
  }
}
