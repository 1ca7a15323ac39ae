/** Early pings that are tolerated before the connection is closed (grpc-go's maxPingStrikes). */
const STRIKES_MAX = 2
/** Minimum interval between pings while no stream is open (grpc-go's defaultPingTimeout). */
const IDLE_PING_MIN_TIME_MS = 7_200_000

/**
 * grpc-go's keepalive enforcement policy. A client's pings must be the minimum time apart while
 * streams are open, and two hours otherwise. An early ping is a strike, and the third strike closes
 * the connection. Sending headers or data resets the strikes.
 */
export class PingPolicy {
  readonly #minTimeMs: number
  #lastMs = Number.NEGATIVE_INFINITY
  #strikes = 0

  /** `minTimeMs` 0 allows every ping. */
  constructor(minTimeMs: number) {
    this.#minTimeMs = minTimeMs
  }

  /**
   * Records a ping. If the connection must be closed for it, returns the time since the last ping.
   */
  tooEarly(nowMs: number, now: { hasStreams: boolean; hasSentSince: boolean }): number | undefined {
    const minTimeMs = now.hasStreams ? this.#minTimeMs : IDLE_PING_MIN_TIME_MS
    const gapMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    if (this.#minTimeMs === 0) return undefined
    if (now.hasSentSince) this.#strikes = 0
    else if (gapMs < minTimeMs) this.#strikes++
    return this.#strikes > STRIKES_MAX ? gapMs : undefined
  }
}
