import { goDuration } from '../../base/format/go-duration.js'
import { parseRfc3339 } from '../../base/format/rfc3339.js'
import { idToHex, type MemberId } from '../../base/ids.js'
import type { PeerContext } from './context/peer-context.js'
import type { PeerAgent } from './http/dial.js'
import { type DialUrl, parseDialUrl } from './http/dial-url.js'
import { callPeer } from './http/peer-request.js'

/** A larger clock drift is logged as a warning. */
const CLOCK_DRIFT_MAX_MS = 1000
const RESPONSE_BYTES_MAX = 4096
/** Number of probes of a healthy peer before each report. */
const PROBES_BEFORE_REPORT = 2

/** The names of etcd's two probed transports, which operators know from its logs. */
const TRANSPORTS = ['ROUND_TRIPPER_SNAPSHOT', 'ROUND_TRIPPER_RAFT_MESSAGE'] as const

/**
 * Measures the round-trip time and clock drift of one peer by requesting its time. Unlike in etcd,
 * the two transports share their connections, so one probe serves both.
 */
export class Prober {
  readonly #context: PeerContext
  readonly #agent: PeerAgent
  readonly #peerId: MemberId
  readonly #urls: readonly DialUrl[]
  readonly #cancelProbes: () => void
  #cancelReport: () => void
  #abort: (() => void) | undefined
  #at = 0
  /** Time of the next report, monotonic ms. */
  #nextReportMs: number
  #lastTwoMs: readonly number[] = []
  #driftMs = 0
  /**
   * The last probe's error; undefined = it succeeded. A peer is unhealthy until its first response.
   */
  #error: string | undefined = 'not probed yet'

  constructor(context: PeerContext, agent: PeerAgent, peerId: MemberId, urls: readonly string[]) {
    this.#context = context
    this.#agent = agent
    this.#peerId = peerId
    this.#urls = urls.map(parseDialUrl)
    const { probeMs, probeReportUnhealthyMs } = context.timings
    this.#cancelProbes = context.timers.every(probeMs, () => this.#probe())
    this.#cancelReport = context.timers.later(probeReportUnhealthyMs, () => this.#reportStatus())
    this.#nextReportMs = context.clock.monotonicMs() + probeReportUnhealthyMs
  }

  /** `baseRoundTripMs`, but undefined if the last probe failed. */
  get roundTripMs(): number | undefined {
    return this.#error === undefined ? this.baseRoundTripMs : undefined
  }

  /**
   * The lower of the last two samples, which ignores a single pause; undefined = unknown. etcd's
   * moving average would remember a pause for minutes, because a healthy peer is probed rarely.
   */
  get baseRoundTripMs(): number | undefined {
    return this.#lastTwoMs.length === 0 ? undefined : Math.min(...this.#lastTwoMs)
  }

  stop(): void {
    this.#cancelProbes()
    this.#cancelReport()
    this.#abort?.()
  }

  #probe(): void {
    if (this.#abort !== undefined) return
    const context = this.#context
    const url = this.#urls[this.#at % this.#urls.length]
    if (url === undefined) return
    const startMs = context.clock.monotonicMs()
    // While a peer is healthy, only the last samples before a report are used.
    const isReportNear =
      startMs + PROBES_BEFORE_REPORT * context.timings.probeMs > this.#nextReportMs
    if (this.#error === undefined && !isReportNear) return
    const call = callPeer({
      url,
      method: 'GET',
      path: '/raft/probing',
      agent: this.#agent,
      timers: context.timers,
      timeoutMs: context.timings.streamIdleMs,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
    this.#abort = () => call.abort()
    call.then(
      ({ body }) => this.#onResponse(context.clock.monotonicMs() - startMs, body.toString('utf8')),
      (error: Error) => this.#onFailure(error.message),
    )
  }

  #onResponse(roundTripMs: number, text: string): void {
    this.#abort = undefined
    const unixNanos = remoteTime(text)
    if (unixNanos === undefined) {
      this.#onFailure('invalid probe response')
      return
    }
    this.#error = undefined
    this.#lastTwoMs = [...this.#lastTwoMs.slice(-1), roundTripMs]
    const remoteMs = Number(unixNanos / 1000n) / 1000
    this.#driftMs = this.#context.clock.wallMs() - remoteMs - roundTripMs / 2
  }

  #onFailure(error: string): void {
    this.#abort = undefined
    this.#error = error
    this.#at++
  }

  #reportStatus(): void {
    const { observer, timings } = this.#context
    for (const name of TRANSPORTS) {
      this.#warn(name)
      observer?.roundTrip(this.#peerId, (this.baseRoundTripMs ?? 0) / 1000)
    }
    const { probeReportHealthyMs, probeReportUnhealthyMs } = timings
    const nextMs = this.#error === undefined ? probeReportHealthyMs : probeReportUnhealthyMs
    this.#cancelReport = this.#context.timers.later(nextMs, () => this.#reportStatus())
    this.#nextReportMs = this.#context.clock.monotonicMs() + nextMs
  }

  #warn(name: string): void {
    const { log } = this.#context
    const fields = { 'round-tripper-name': name, 'remote-peer-id': idToHex(this.#peerId) }
    const rtt = goDuration(this.baseRoundTripMs ?? 0)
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
