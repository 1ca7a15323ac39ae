/** State shared by all parts of the transport: the local member's identity and the callbacks. */
import type { ConnectionOptions } from 'node:tls'
import type { ClusterId, MemberId } from '../../../base/ids.js'
import type { Clock } from '../../../ports/clock.js'
import type { Log } from '../../../ports/log.js'
import type { PeerEvents } from '../../../ports/peer-network.js'
import type { Message } from '../../../wire/raftpb.js'
import type { FlushQueue } from '../../http2/framing/flush-queue.js'
import type { DialOptions } from '../http/dial.js'
import type { PeerTimers } from '../http/peer-timers.js'
import type { LocalHistory } from './history-id.js'
import type { PeerGate } from './peer-gate.js'
import type { PeerSizes, PeerTimings } from './peer-limits.js'
import type { SharedInterval } from './shared-interval.js'

/** Traffic callbacks for metrics and the v2 statistics. They must be fast and must not throw. */
export interface PeerObserver {
  /** Bytes that went to a peer by stream, pipeline or snapshot. */
  sent(to: MemberId, bytes: number): void
  sendFailed(to: MemberId): void
  /** Bytes of messages from a member; `from` is 0 for link heartbeats. */
  received(from: MemberId, bytes: number): void
  /** A message from this address could not be read. */
  receiveFailed(remoteAddress: string): void
  /** The lower round-trip time of the last two probes, observed at each probe report. */
  roundTrip(to: MemberId, seconds: number): void
  /** A peer became reachable or unreachable; the latter also counts as a disconnection. */
  activeChanged(peer: MemberId, isActive: boolean): void
  snapshotSendStarted(to: MemberId): void
  snapshotSendEnded(to: MemberId, outcome: 'finish' | 'failure', seconds: number): void
  snapshotReceiveStarted(from: MemberId): void
  snapshotReceiveEnded(from: MemberId, outcome: 'finish' | 'failure', seconds: number): void
  /**
   * One MsgApp was handed to the network at `nowMs`, which took `seconds` (v2 leader statistics).
   */
  appendSent(to: MemberId, bytes: number, seconds: number, nowMs: number): void
  appendFailed(to: MemberId): void
  appendReceived(from: MemberId, bytes: number): void
}

export interface PeerTransportOptions {
  readonly id: MemberId
  readonly clusterId: ClusterId
  /**
   * Our advertised peer URLs, sent with each request so that a receiver that does not know us can
   * respond.
   */
  readonly ownUrls: () => readonly string[]
  readonly events: PeerEvents
  /** Without it, peers are checked by their cluster id alone. */
  readonly history?: LocalHistory
  /** Without it, every peer is believed. */
  readonly gate?: PeerGate
  readonly pinOf?: DialOptions['pinOf']
  readonly log: Log
  readonly clock: Clock
  /** Timeout for establishing a TCP connection: 1 s + the election timeout. */
  readonly dialTimeoutMs: number
  /** Source IP address of outgoing connections; undefined = chosen by the OS. */
  readonly localAddress?: string | undefined
  /** Called at each dial of an https URL; undefined = Node's defaults. */
  readonly tlsClientOptions?: () => ConnectionOptions | undefined
  /** Resolves host names; undefined = Node's own `dns.lookup`. */
  readonly lookup?: DialOptions['lookup']
  /** Makes the TLS connection; undefined = Node's own `tls.connect`. */
  readonly connectTls?: DialOptions['connectTls']
  /** Makes a plaintext connection. The simulator supplies virtual sockets. */
  readonly connectPlain?: NonNullable<DialOptions['connectPlain']>
  /** Default: NODE_TIMERS. */
  readonly timers?: PeerTimers
  readonly observer?: PeerObserver
  /** Changes to PEER_SIZES. The simulator uses them to reach the limits with small messages. */
  readonly sizes?: Partial<PeerSizes>
  /** Changes to PEER_TIMINGS, for tests. */
  readonly timings?: Partial<PeerTimings>
}

/** The transport's options plus the state derived from them. */
export interface PeerContext extends Omit<PeerTransportOptions, 'sizes' | 'timings'> {
  readonly timers: PeerTimers
  readonly sizes: PeerSizes
  readonly timings: PeerTimings
  /**
   * Delivers a message to the member after the sender's cluster id, version and membership were
   * checked.
   */
  readonly deliver: (message: Message) => void
  /** Timers on which streams send link heartbeats and check for read timeouts. */
  readonly linkHeartbeats: SharedInterval
  readonly idleChecks: SharedInterval
  /** Streams with output that has not been written. */
  readonly unsent: FlushQueue
  readonly idText: string
  readonly clusterIdText: string
  /** Reports once that we were removed from the cluster. */
  readonly reportRemoved: () => void
  /** Whether the transport was stopped: nothing is delivered any more. */
  readonly isStopped: () => boolean
}
