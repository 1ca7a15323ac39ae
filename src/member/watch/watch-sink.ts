import type { Part } from '../../base/bytes/buffer-pool.js'

/**
 * The destination of one stream's responses, such as a gRPC `StreamCall`. It must not call back
 * from inside `sendEncoded`.
 */
export interface WatchSink {
  /**
   * Queues one encoded WatchResponse. The sink takes over its pooled parts; the others are
   * immutable and may be shared with other streams. Returns false to signal backpressure; the
   * response is queued regardless.
   */
  sendEncoded(parts: readonly Part[]): boolean
  /** Whether large parts are queued without a copy. */
  readonly isZeroCopy?: boolean
  /** Bytes queued for the client. */
  readonly queuedBytes: number
  /** `listener` runs each time the queue has emptied after `sendEncoded` returned false. */
  onDrain(listener: () => void): void
}
