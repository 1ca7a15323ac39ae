/** What a connection has carried since it began. Some cheap frames of the client answer it. */
export class Traffic {
  /** Requests that the client began. */
  requests = 0
  /** Requests that we answered to the end. */
  answers = 0
  /** DATA frames with data that the client sent. */
  bodyFrames = 0
  /** HEADERS frames that we sent. */
  headerFramesSent = 0
  /** DATA frames with data that we sent. */
  dataFramesSent = 0
  /** Bytes of all frames that we gave to the socket. */
  bytesSent = 0
}
