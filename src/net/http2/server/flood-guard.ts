import type { TrafficCounters } from '../framing/traffic-counters.js'
import { FLOOD_WINDOW_MS, type Http2Limits } from '../limits.js'
import { ERROR, Http2LimitError } from '../protocol.js'
import type { ConnectionClock } from './connection-clock.js'

/** Kinds of frames that are cheap to send and cost the server work. */
type FloodKind = 'reset' | 'ping' | 'settings' | 'empty' | 'ignored' | 'window-update'

interface FloodRule {
  readonly limit: keyof Http2Limits
  /** Debug data of the GOAWAY. */
  readonly text: string
  /** How many frames of this kind the connection's legitimate traffic justifies. */
  readonly earned: (traffic: TrafficCounters) => number
}

const RULES: Readonly<Record<FloodKind, FloodRule>> = {
  // Envoy also tolerates early resets as long as they do not outnumber the completed requests.
  reset: { limit: 'resetsMax', text: 'too_many_resets', earned: (traffic) => traffic.responses },
  // grpc-go, grpc-java and gRPC's C core send a bandwidth ping when they receive DATA.
  ping: {
    limit: 'pingsMax',
    text: 'too_many_pings',
    earned: (traffic) => traffic.headerFramesSent + traffic.dataFramesSent,
  },
  // Each one may iterate over all streams, so no traffic earns more of them.
  settings: { limit: 'settingsMax', text: 'too_many_settings', earned: () => 0 },
  // A proxy may send an empty frame to flush after each chunk of a body.
  empty: {
    limit: 'emptyFramesMax',
    text: 'too_many_empty_frames',
    earned: ({ bodyFrames }) => bodyFrames,
  },
  // PRIORITY frames of new streams, and resets that crossed our response.
  ignored: {
    limit: 'ignoredFramesMax',
    text: 'too_many_ignored_frames',
    earned: ({ requests }) => 4 * requests,
  },
  // Envoy's values: 10 for each DATA frame, 2 for each stream.
  'window-update': {
    limit: 'windowUpdatesMax',
    text: 'too_many_window_updates',
    earned: (traffic) => 10 * traffic.dataFramesSent + 2 * traffic.requests,
  },
}

const noCounts = (): Record<FloodKind, number> => ({
  reset: 0,
  ping: 0,
  settings: 0,
  empty: 0,
  ignored: 0,
  'window-update': 0,
})

/**
 * Protects against HTTP/2 flood attacks: counts the cheap frames of one connection per time window,
 * and closes the connection if there are too many. Frames over a limit are tolerated as long as
 * they can be paid for with credit that legitimate traffic has earned.
 */
export class FloodGuard {
  readonly #limits: Http2Limits
  readonly #traffic: TrafficCounters
  readonly #clock: ConnectionClock
  #windowStartMs = 0
  #counts = noCounts()
  /** Credit that has been spent. */
  readonly #spent = noCounts()

  /** `traffic` is read when a limit is reached, so it must be kept up to date. */
  constructor(limits: Http2Limits, traffic: TrafficCounters, clock: ConnectionClock) {
    this.#limits = limits
    this.#traffic = traffic
    this.#clock = clock
  }

  /** Throws Http2LimitError ENHANCE_YOUR_CALM when this frame is one too many. */
  count(kind: FloodKind): void {
    const { nowMs } = this.#clock
    if (nowMs - this.#windowStartMs >= FLOOD_WINDOW_MS) {
      this.#windowStartMs = nowMs
      this.#counts = noCounts()
    }
    const { limit, text, earned } = RULES[kind]
    const count = this.#counts[kind] + 1
    if (count <= this.#limits[limit]) {
      this.#counts[kind] = count
    } else if (this.#spent[kind] < earned(this.#traffic)) {
      this.#spent[kind]++
    } else {
      throw new Http2LimitError(ERROR.ENHANCE_YOUR_CALM, text, { limit, count })
    }
  }
}
