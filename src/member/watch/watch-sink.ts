/**
 * The destination of one stream's responses, such as a gRPC `StreamCall`. It must not call back
 * from inside `sendEncoded`.
 */
export interface WatchSink {
  /**
   * Queues one encoded WatchResponse. Its parts are immutable and may be shared with other streams.
   * Returns false to signal backpressure; the response is queued regardless.
   */
  sendEncoded(parts: readonly Uint8Array[]): boolean
  /** Whether large parts are queued without a copy. */
  readonly isZeroCopy?: boolean
  /** Bytes queued for the client. */
  readonly queuedBytes: number
  /** `listener` runs each time the queue has emptied after `sendEncoded` returned false. */
  onDrain(listener: () => void): void
}
