/** Limits and timeouts of the peer protocol. */

/** Largest frame that a stream reader accepts, and largest body of a pipelined message. */
export const FRAME_BYTES_MAX = 512 * 1024 * 1024
/** Largest MsgSnap, which holds the v2 store: the largest array of Node.js 20. */
export const SNAPSHOT_MESSAGE_BYTES_MAX = 2 ** 32 - 1
/**
 * Messages written to one stream and not yet accepted by the kernel. More are dropped and reported.
 */
export const STREAM_MESSAGES_MAX = 4096
/** The same in bytes: 4096 appends of 1 MiB each would be 4 GiB. */
export const STREAM_BYTES_MAX = 64 * 1024 * 1024
/** Messages that wait for a pipeline worker. More are dropped and reported. */
export const PIPELINE_QUEUE_MAX = 64
/** Concurrent POSTs to one peer. */
export const PIPELINE_WORKERS = 4
/** Maximum concurrent snapshot transfers of one member, in each direction. More fail. */
export const SNAPSHOTS_MAX = 16
/** Maximum number of non-member senders whose URLs are remembered. */
export const REMOTES_MAX = 64
/** Maximum size of the body of an error response. */
export const ERROR_BODY_BYTES_MAX = 4096

/**
 * At a link heartbeat, a stream keeps a large buffer of up to this multiple of the most that it has
 * needed since the previous one. A new buffer costs more than copying a large entry into it.
 */
export const KEPT_BUFFER_FACTOR = 4

/** The buffer sizes of a stream's frame decoder, bytes. */
export interface DecoderSizes {
  /** Initial size of the buffer for incomplete frames. Complete frames do not need that buffer. */
  readonly pendingBytesMin: number
  /** A larger buffer is released at a link heartbeat, unless recent frames have needed it. */
  readonly pendingKeptBytesMax: number
  /**
   * Frames between these sizes share slabs. glibc returns freed slabs to the OS, as it does larger
   * frames. A smaller frame may be the only one for hours, and would pin a whole slab.
   */
  readonly sharedBytesMin: number
  readonly sharedBytesMax: number
}

/** The sizes of queues and buffers. The first five default to the constants of the same name. */
export interface PeerSizes extends DecoderSizes {
  readonly streamMessagesMax: number
  readonly streamBytesMax: number
  readonly pipelineQueueMax: number
  readonly pipelineWorkers: number
  readonly snapshotsMax: number
  /** Initial size of a stream's output buffer. */
  readonly outputBytes: number
  /**
   * Size of the next output buffer after a chunk larger than a quarter of this: each chunk queued
   * for a slow peer pins its whole buffer. glibc returns a buffer of this size to the OS, but not
   * the smaller ones that a growing buffer would leave behind.
   */
  readonly largeOutputBytes: number
}

export const PEER_SIZES: PeerSizes = {
  streamMessagesMax: STREAM_MESSAGES_MAX,
  streamBytesMax: STREAM_BYTES_MAX,
  pipelineQueueMax: PIPELINE_QUEUE_MAX,
  pipelineWorkers: PIPELINE_WORKERS,
  snapshotsMax: SNAPSHOTS_MAX,
  outputBytes: 16 * 1024,
  largeOutputBytes: 256 * 1024,
  pendingBytesMin: 4096,
  pendingKeptBytesMax: 256 * 1024,
  sharedBytesMin: 4096,
  sharedBytesMax: 128 * 1024,
}

/** Intervals and timeouts in milliseconds; tests shorten them. */
export interface PeerTimings {
  /** Read timeout of a stream, and timeout of a probe. */
  readonly streamIdleMs: number
  /** A stream is closed if a write makes no progress for this long (`--raft-write-timeout`). */
  readonly streamStuckMs: number
  /** Interval of link heartbeats on an outgoing stream. */
  readonly linkHeartbeatMs: number
  /** Minimum interval between dials of one stream. */
  readonly dialRetryMs: number
  /** Interval between probes of one peer. */
  readonly probeMs: number
  /** Delay before the first probe report, and after each unhealthy one. */
  readonly probeReportUnhealthyMs: number
  /** Interval of probe reports while the peer is healthy. */
  readonly probeReportHealthyMs: number
  /** Timeout of a pipelined POST. */
  readonly pipelineResponseMs: number
  /** A snapshot transfer fails if it makes no progress for this long. */
  readonly snapshotIdleMs: number
  /**
   * Timeout from the end of a snapshot's body to the response, while the receiver makes it durable.
   */
  readonly snapshotResponseMs: number
  /**
   * How long the rest of a rejected upload is read and discarded, and how long a graceful close may
   * take.
   */
  readonly lingerMs: number
}

export const PEER_TIMINGS: PeerTimings = {
  streamIdleMs: 5000,
  streamStuckMs: 5000,
  linkHeartbeatMs: 5000 / 3,
  dialRetryMs: 100,
  probeMs: 4000,
  probeReportUnhealthyMs: 5000,
  probeReportHealthyMs: 30_000,
  pipelineResponseMs: 30_000,
  snapshotIdleMs: 60_000,
  snapshotResponseMs: 300_000,
  lingerMs: 500,
}

/**
 * Idle checks per `streamIdleMs`. A stream is closed when more consecutive checks find no new data.
 */
export const IDLE_CHECKS = 2
