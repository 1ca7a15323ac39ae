/**
 * The limits of one connection. The defaults suit a server with small requests and long-lived
 * streams.
 */
export interface Http2Limits {
  /** Concurrent streams; more are rejected with REFUSED_STREAM. Default 2^32 - 1 = no limit. */
  readonly concurrentStreamsMax: number
  /** Receive window of each stream. Default 1 MiB. */
  readonly streamWindowBytes: number
  /** Receive window of the connection. Default 4 MiB. */
  readonly connectionWindowBytes: number
  /**
   * Bytes of one header block on the wire, over all its CONTINUATION frames; more close the
   * connection. Default 8 MiB.
   */
  readonly headerBlockBytesMax: number
  /** CONTINUATION frames of one header block; more close the connection. Default 1,024. */
  readonly continuationFramesMax: number
  /**
   * Size of one header list: names, values and 32 per field. A larger request fails with a status
   * that names the limit. Default 4 MiB.
   */
  readonly headerListBytesMax: number
  /**
   * Header fields of one request; with more it fails with a status that names the limit. Default
   * 10,000.
   */
  readonly headerCountMax: number
  /** Output buffered by a blocked socket before reading from it pauses. Default 256 KiB. */
  readonly outputBacklogBytesMax: number
  /**
   * Bytes queued on all streams by flow control before new requests are rejected, on a server
   * without a memory budget. If the socket is blocked, reading pauses instead. Default 64 MiB.
   */
  readonly queuedBytesMax: number
  /**
   * Timeout for the preface, for SETTINGS, and for an incomplete frame or header block. Default 10
   * s.
   */
  readonly headersTimeoutMs: number
  /** How long a socket may stay blocked, or a complete response unread. Default 120 s. */
  readonly stallTimeoutMs: number
  /** Time without any stream before GOAWAY; 0 = never. Default 0. */
  readonly idleTimeoutMs: number
  /** Client pings closer together than this count as strikes; 0 = no limit. Default 5 s. */
  readonly keepaliveMinTimeMs: number
  /** Silence after which we ping the client; 0 = never. Default 2 h. */
  readonly keepaliveIntervalMs: number
  /**
   * How long the client may stay silent after that ping before the connection is closed. Default 20
   * s.
   */
  readonly keepaliveTimeoutMs: number
  /**
   * Requests per FLOOD_WINDOW_MS that the client reset within a second or two and before any
   * response, or that caused a stream error. Each complete response allows one more. Default
   * 10,000.
   */
  readonly resetsMax: number
  /**
   * PING frames per FLOOD_WINDOW_MS, in addition to the keepalive policy. Each HEADERS or DATA
   * frame that we sent allows one more. Default 1,000.
   */
  readonly pingsMax: number
  /** SETTINGS frames per FLOOD_WINDOW_MS. Default 1,000. */
  readonly settingsMax: number
  /**
   * Empty DATA frames without END_STREAM per FLOOD_WINDOW_MS. Each non-empty DATA frame allows one
   * more. Default 1,000.
   */
  readonly emptyFramesMax: number
  /**
   * PRIORITY, GOAWAY and unknown frames, and RST_STREAM frames that are not early resets, per
   * FLOOD_WINDOW_MS. Each request allows four more. Default 5,000.
   */
  readonly ignoredFramesMax: number
  /**
   * WINDOW_UPDATE frames per FLOOD_WINDOW_MS. Each DATA frame that we sent allows ten more, and
   * each request two. Default 20,000.
   */
  readonly windowUpdatesMax: number
}

/** The time window of the flood limits. */
export const FLOOD_WINDOW_MS = 10_000

const STREAMS_UNLIMITED = 0xffff_ffff

/** Converts a flag's value to `concurrentStreamsMax`. As in grpc-go, 0 means no limit. */
export const streamsMaxOf = (flag: number): number => (flag === 0 ? STREAMS_UNLIMITED : flag)

export const DEFAULT_HTTP2_LIMITS: Http2Limits = {
  concurrentStreamsMax: STREAMS_UNLIMITED,
  streamWindowBytes: 1 << 20,
  connectionWindowBytes: 4 << 20,
  headerBlockBytesMax: 8 << 20,
  continuationFramesMax: 1_024,
  headerListBytesMax: 4 << 20,
  headerCountMax: 10_000,
  outputBacklogBytesMax: 256 << 10,
  queuedBytesMax: 64 << 20,
  headersTimeoutMs: 10_000,
  stallTimeoutMs: 120_000,
  idleTimeoutMs: 0,
  keepaliveMinTimeMs: 5_000,
  keepaliveIntervalMs: 7_200_000,
  keepaliveTimeoutMs: 20_000,
  resetsMax: 10_000,
  pingsMax: 1_000,
  settingsMax: 1_000,
  emptyFramesMax: 1_000,
  ignoredFramesMax: 5_000,
  windowUpdatesMax: 20_000,
}
