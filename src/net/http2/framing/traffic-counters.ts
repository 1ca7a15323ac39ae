/** Lifetime counters of a connection. FloodGuard derives its credit for cheap frames from them. */
export class TrafficCounters {
  /** Requests that the client opened. */
  requests = 0
  /** Responses that we sent completely. */
  responses = 0
  /** DATA frames with data that the client sent. */
  bodyFrames = 0
  /** HEADERS frames that we sent. */
  headerFramesSent = 0
  /** DATA frames with data that we sent. */
  dataFramesSent = 0
  /** Bytes of all frames that we wrote to the socket. */
  bytesSent = 0
}
