/**
 * The protocol between a worker thread and the main thread. The worker assigns each call a slot.
 * The main thread ends every call, even a cancelled one, with `REPLY`, `END` or `FAIL`, which frees
 * the slot. A large request or response is the frame's body, not its payload. Kind 0 is `BODY`.
 */

/** Frames from a worker thread to the main thread. */
export const TO_MAIN = {
  /** Registers caller `id`. The payload is its `CallerIdentity` as JSON. */
  CALLER: 1,
  RELEASE_CALLER: 2,
  /** A call with one request. `tag` is the method, `number` the caller. */
  CALL: 3,
  /** Like `CALL`, for a method with a request stream. The requests follow. */
  OPEN: 4,
  REQUEST: 5,
  REQUESTS_END: 6,
  CANCEL: 7,
  /** Acknowledges `SYNC`: earlier responses have been sent, or are queued within the limit. */
  SYNCED: 8,
  /** One of the worker's connections has closed. */
  CLOSED: 9,
  /** Opens a tunnel to the HTTP endpoints. The payload is a `TunnelInfo` as JSON. */
  TUNNEL: 10,
  /**
   * A slow unary call: `tag` is its method, `number` its duration in ms, the payload its client's
   * address.
   */
  SLOW: 11,
  /** The descriptor of connection `id` did not reach the thread. Sent instead of `CLOSED`. */
  LOST: 12,
  /** A connection is established, and gets an `id`. The payload is a `ConnectionOrigin` as JSON. */
  CONNECTED: 13,
  DISCONNECTED: 14,
} as const

/** Frames from the main thread to a worker thread. */
export const TO_WORKER = {
  /** One response and the end of the call. */
  REPLY: 1,
  /** One response for several calls; see stream-responses.ts. */
  SEND: 2,
  END: 3,
  /** `tag` is the status, the payload its message. */
  FAIL: 4,
  /** Flow control for responses: asks the worker for `SYNCED`. */
  SYNC: 5,
  /** Starts a chunked response of `number` bytes. `CHUNK` frames and `END` follow. */
  CHUNKED_REPLY: 6,
  CHUNK: 7,
  /** Socket `id` is on the socket line. `tag` is its protocol, the payload its first bytes. */
  CONNECTION: 8,
  /** `isActive` of the shared `DrainState` has changed. */
  DRAIN_STATE: 9,
  /** `tag` is a `SHUTDOWN_STEP`, and `number` its time limit, ms. */
  SHUTDOWN: 10,
} as const

/** Tunnel frames, in both directions. */
export const TUNNEL = {
  DATA: 20,
  /** No more data follows in this direction. */
  END: 21,
  /** The sender's end is destroyed. */
  CLOSE: 22,
  /** `number` more bytes were read. */
  CREDIT: 23,
} as const

/** `flags` of `CALL` and `OPEN`: the payload begins with the deadline, eight bytes. */
export const HAS_DEADLINE = 1

/** `tag` of `CONNECTION`. */
export const PROTOCOL = { HTTP2: 0, TLS: 1 } as const

/** A caller, as a worker thread reports it. */
export interface CallerIdentity {
  /** Request metadata, flat: name, value... */
  readonly fields: readonly string[]
  readonly address: string
  /** Of a verified certificate. */
  readonly commonName: string | undefined
  /** The `id` of `CONNECTED`. */
  readonly connection: number | undefined
}

/** The offset from this thread's `performance.now()` to a clock that all threads share. */
export const sharedClockOffsetMs = (): number =>
  Number(process.hrtime.bigint()) / 1e6 - performance.now()
