import type { PeerSizes, PeerTimings } from '../../../../src/net/peer/context/peer-limits.js'
import type { Prng } from '../world/prng.js'

/** The options of a run whose members use the production peer transport over virtual sockets. */
export interface TransportOptions {
  readonly sizes: Partial<PeerSizes>
  readonly timings: Partial<PeerTimings>
  readonly faults: SocketFaults
}

/** What goes wrong with connections, in addition to partitions and stalled links. */
export interface SocketFaults {
  /** Bytes that a connection accepts per direction before the receiver reads any. */
  readonly windowBytes: number
  /** Chance that a segment is split at a random byte. */
  readonly splitPerMille: number
  /** Chance that a segment is lost, and delays its connection until the retransmission. */
  readonly lossPerMille: number
  /** Chance that a stream is reset before or after one of its segments. */
  readonly streamResetPerMille: number
  /** The same for the connections of POST requests, snapshots and probes. */
  readonly requestResetPerMille: number
  /**
   * Mean interval between outages of a member's outgoing streams, during which it sends its
   * messages in POST requests; 0 = never.
   */
  readonly streamOutageMeanMs: number
}

export const NO_SOCKET_FAULTS: SocketFaults = {
  windowBytes: 1024 * 1024,
  splitPerMille: 0,
  lossPerMille: 0,
  streamResetPerMille: 0,
  requestResetPerMille: 0,
  streamOutageMeanMs: 0,
}

/** Simulated messages have 30 bytes to a few KiB, so the small sizes are reached all the time. */
export function drawTransport(prng: Prng): TransportOptions {
  const streamIdleMs = prng.pick([2000, 5000])
  const sharedBytesMin = prng.pick([1, 64, 4096])
  return {
    sizes: {
      streamMessagesMax: prng.pick([8, 64, 4096]),
      streamBytesMax: prng.pick([8192, 65_536, 64 * 1024 * 1024]),
      pipelineQueueMax: prng.pick([2, 64]),
      pipelineWorkers: prng.pick([1, 4, 4]),
      snapshotsMax: prng.pick([1, 16, 16]),
      outputBytes: prng.pick([16, 200, 2048]),
      largeOutputBytes: prng.pick([256, 4096, 16_384]),
      pendingBytesMin: prng.pick([1, 64, 4096]),
      pendingKeptBytesMax: prng.pick([0, 256, 262_144]),
      sharedBytesMin,
      sharedBytesMax: sharedBytesMin + prng.pick([100, 4096]),
    },
    timings: {
      streamIdleMs,
      streamStuckMs: prng.pick([1000, 5000]),
      linkHeartbeatMs: streamIdleMs / 3,
      dialRetryMs: prng.pick([100, 300, 1000]),
      pipelineResponseMs: prng.pick([2000, 30_000]),
      snapshotIdleMs: prng.pick([5000, 60_000]),
    },
    faults: {
      windowBytes: prng.pick([2048, 16_384, NO_SOCKET_FAULTS.windowBytes]),
      splitPerMille: prng.pick([0, 20, 300]),
      lossPerMille: prng.pick([0, 0, 1, 10]),
      streamResetPerMille: prng.pick([0, 1, 10]),
      requestResetPerMille: prng.pick([0, 10, 100]),
      streamOutageMeanMs: prng.pick([0, 5000, 20_000]),
    },
  }
}
