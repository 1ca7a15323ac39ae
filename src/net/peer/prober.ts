import { goDuration } from '../../base/format/go-duration.js'
import { parseRfc3339 } from '../../base/format/rfc3339.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { PeerAgent } from './dial.js'
import type { PeerContext } from './peer-context.js'
import { callPeer } from './peer-request.js'

/** Of each new measurement in the smoothed round trip, which begins with the first (RFC 6298). */
const SMOOTHING = 0.125
/** Clocks further apart than this are warned of. */
const CLOCK_DRIFT_MAX_MS = 1000
const ANSWER_BYTES_MAX = 4096
/** Probes of a healthy peer before each look at them. */
const PROBES_BEFORE_LOOK = 2

/** What etcd probes; operators know them by these names. */
const TRANSPORTS = ['ROUND_TRIPPER_SNAPSHOT', 'ROUND_TRIPPER_RAFT_MESSAGE'] as const

/**
 * Watches over the way to one peer by asking for its time. Logs and metrics only. Here the two
 * transports share their connections: one question answers for both.
 */
export class Prober {
  readonly #context: PeerContext
  readonly #agent: PeerAgent
  readonly #peerId: MemberId
  readonly #urls: readonly URL[]
  readonly #interval: NodeJS.Timeout
  #report: NodeJS.Timeout
  #abort: (() => void) | undefined
  #at = 0
  /** When the probes are looked at next, monotonic ms. */
  #lookMs: number
  /** undefined = not measured yet. */
  #smoothedMs: number | undefined
  #driftMs = 0
  /**
   * The last failure; undefined = the last probe was answered. Unhealthy until the first answer.
   */
  #error: string | undefined = 'not probed yet'

  constructor(context: PeerContext, agent: PeerAgent, peerId: MemberId, urls: readonly string[]) {
    this.#context = context
    this.#agent = agent
    this.#peerId = peerId
    this.#urls = urls.map((url) => new URL(url))
    const { probeMs, probeReportUnhealthyMs } = context.timings
    this.#interval = setInterval(() => this.#probe(), probeMs)
    this.#report = setTimeout(() => this.#look(), probeReportUnhealthyMs)
    this.#lookMs = context.clock.monotonicMs() + probeReportUnhealthyMs
    this.#interval.unref()
    this.#report.unref()
  }

  /** Smoothed; undefined = it is not known, or the last probe failed. */
  get roundTripMs(): number | undefined {
    return this.#error === undefined ? this.#smoothedMs : undefined
  }

  stop(): void {
    clearInterval(this.#interval)
    clearTimeout(this.#report)
    this.#abort?.()
  }

  #probe(): void {
    if (this.#abort !== undefined) return
    const context = this.#context
    const url = this.#urls[this.#at % this.#urls.length]
    if (url === undefined) return
    const startMs = context.clock.monotonicMs()
    // While a peer answers, only the last measurements before a look are used.
    const isSeen = startMs + PROBES_BEFORE_LOOK * context.timings.probeMs > this.#lookMs
    if (this.#error === undefined && !isSeen) return
    const call = callPeer({
      url,
      method: 'GET',
      path: '/raft/probing',
      agent: this.#agent,
      timeoutMs: context.timings.streamIdleMs,
      responseBytesMax: ANSWER_BYTES_MAX,
    })
    this.#abort = () => call.abort()
    call.then(
      ({ body }) => this.#onAnswer(context.clock.monotonicMs() - startMs, body.toString('utf8')),
      (error: Error) => this.#onFailure(error.message),
    )
  }

  #onAnswer(roundTripMs: number, text: string): void {
    this.#abort = undefined
    const unixNanos = remoteTime(text)
    if (unixNanos === undefined) {
      this.#onFailure('the answer is not a probe')
      return
    }
    this.#error = undefined
    const beforeMs = this.#smoothedMs ?? roundTripMs
    const smoothedMs = (1 - SMOOTHING) * beforeMs + SMOOTHING * roundTripMs
    this.#smoothedMs = smoothedMs
    const remoteMs = Number(unixNanos / 1000n) / 1000
    this.#driftMs = this.#context.clock.wallMs() - remoteMs - smoothedMs / 2
  }

  #onFailure(error: string): void {
    this.#abort = undefined
    this.#error = error
    this.#at++
  }

  #look(): void {
    const { observer, timings } = this.#context
    for (const name of TRANSPORTS) {
      this.#warn(name)
      observer?.roundTrip(this.#peerId, (this.#smoothedMs ?? 0) / 1000)
    }
    const { probeReportHealthyMs, probeReportUnhealthyMs } = timings
    const nextMs = this.#error === undefined ? probeReportHealthyMs : probeReportUnhealthyMs
    this.#report = setTimeout(() => this.#look(), nextMs)
    this.#lookMs = this.#context.clock.monotonicMs() + nextMs
    this.#report.unref()
  }

  #warn(name: string): void {
    const { log } = this.#context
    const fields = { 'round-tripper-name': name, 'remote-peer-id': idToHex(this.#peerId) }
    const rtt = goDuration(this.#smoothedMs ?? 0)
    if (this.#error !== undefined) {
      log.warn('prober detected unhealthy status', { ...fields, rtt, error: this.#error })
    }
    if (this.#driftMs > CLOCK_DRIFT_MAX_MS) {
      const drift = goDuration(this.#driftMs)
      log.warn('prober found high clock drift', { ...fields, 'clock-drift': drift, rtt })
    }
  }
}

function remoteTime(text: string): bigint | undefined {
  const match = /"Now":"([^"]*)"/.exec(text)
  return match === null ? undefined : parseRfc3339(match[1] ?? '')
}
