/**
 * What the frames between a client thread and the member say. Each call has a slot, which the
 * thread gives it; the member ends each call with one of `REPLY`, `END` and `FAIL`, a cancelled one
 * too, and then the slot is free.
 */

/** From a client thread to the member. */
export const TO_MEMBER = {
  /** Who makes calls: `id` from now on stands for the content (`CallerText` as JSON). */
  CALLER: 1,
  FORGET_CALLER: 2,
  /** A call with one request. `tag` is the method, `number` the caller. */
  CALL: 3,
  /** The same for a method with a stream of requests, which follow. */
  OPEN: 4,
  REQUEST: 5,
  REQUESTS_END: 6,
  CANCEL: 7,
  /** Answers `SYNC`: what came before it has left, or may wait. */
  SYNCED: 8,
  /** A connection that the thread was given is closed. */
  CLOSED: 9,
  /** A stream of bytes for the pages begins; the content is a `TunnelText` as JSON. */
  TUNNEL: 10,
  /** A unary call took long: `tag` is its method, `number` the milliseconds, the content who. */
  SLOW: 11,
  /** The descriptor of connection `id` did not reach the thread. Sent instead of `CLOSED`. */
  LOST: 12,
} as const

/** From the member to a client thread. */
export const TO_THREAD = {
  /** One response and the end of the call. */
  REPLY: 1,
  /** One response for the calls whose slots stand behind it; `number` is its length. */
  SEND: 2,
  END: 3,
  /** `tag` is the status, the content its text. */
  FAIL: 4,
  /** The member has sent much: it waits for `SYNCED`. */
  SYNC: 5,
  /** A response in pieces begins; `number` is its length. Then come `PIECE` and `END`. */
  PIECES: 6,
  PIECE: 7,
  /** Socket `id` is on the socket line. `tag` is its protocol, the content its first bytes. */
  CONNECTION: 8,
} as const

/** Both ways, within a tunnel. */
export const TUNNEL = {
  DATA: 20,
  /** No more data comes this way. */
  END: 21,
  /** The connection is gone. */
  CLOSE: 22,
  /** `number` more bytes were read. */
  CREDIT: 23,
} as const

/** `flags` of `CALL` and `OPEN`: the content begins with the deadline, eight bytes. */
export const HAS_DEADLINE = 1

/** `tag` of `CONNECTION`. */
export const PROTOCOL = { HTTP2: 0, TLS: 1 } as const

/** Who makes calls, as a thread reports it. */
export interface CallerText {
  /** Request metadata, flat: name, value... */
  readonly fields: readonly string[]
  readonly address: string
  /** Of a verified certificate. */
  readonly commonName: string | undefined
}

/** Where a deadline is counted from: a clock that all threads of the process share, ms. */
export const sharedClockOffsetMs = (): number =>
  Number(process.hrtime.bigint()) / 1e6 - performance.now()
