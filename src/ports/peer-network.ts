/**
 * Interface to the other members: etcd's peer protocol in production, virtual links in the
 * simulator. Types only.
 */
import type { LargeBytes, SpooledBytes } from '../base/bytes/large-bytes.js'
import type { MemberId } from '../base/ids.js'
import type { Message } from '../wire/raftpb.js'

/** The body that follows a MsgSnap: the backend's contents at the snapshot's index, in chunks. */
export interface SnapshotBody {
  /**
   * The next chunk, or undefined at the end; at most one call at a time. Rejects when it cannot be
   * read.
   */
  next(): Promise<Uint8Array | undefined>
  /** Frees what the body holds; safe to call more than once. */
  close(): void
}

/**
 * Whether a peer applies v2 requests, as this program and etcd up to 3.5 do. It is `unknown` while
 * the peer has not identified itself since it was last lost: another server may have its place.
 */
export type V2Support = 'present' | 'absent' | 'unknown'

/**
 * The member's calls to the network. Sending never blocks: a message that cannot be queued is
 * dropped and reported.
 */
export interface PeerNetwork {
  /**
   * Sends in order per target. MsgSnap goes through `sendSnapshot` only. Messages to unknown ids
   * are dropped. v2 requests are sent only in a form that suits the target's `V2Support`.
   */
  send(messages: readonly Message[]): void
  /** Writes queued messages now, because the caller is about to block the thread. */
  flush(): void
  /**
   * Sends one MsgSnap with its body; the outcome comes back through `PeerEvents.snapshotSent`.
   * `data` replaces the data of the message's snapshot.
   */
  sendSnapshot(message: Message, body: SnapshotBody, data?: LargeBytes): void
  /** Connects to a member. A second call for the same id updates its URLs. */
  addPeer(id: MemberId, urls: readonly string[]): void
  /**
   * A sender that is not (yet) in our membership: reached by pipeline only, until it becomes a
   * peer.
   */
  addRemote(id: MemberId, urls: readonly string[]): void
  updatePeer(id: MemberId, urls: readonly string[]): void
  removePeer(id: MemberId): void
  /**
   * Monotonic time in ms since which the peer has been continuously reachable; undefined if it is
   * unreachable.
   */
  activeSinceMs(id: MemberId): number | undefined
  /** Whether the peer's port refused the last connection, so that it is probably not running. */
  refusesConnections(id: MemberId): boolean
  /** A recent round-trip time to the peer, without outliers; undefined until it was measured. */
  roundTripMs(id: MemberId): number | undefined
  /** Whether the peer is known to run etcd and not this program; false until it was reached. */
  isOfEtcd(id: MemberId): boolean
  /** The peer's version when it was last reached; undefined unless it is known to run etcd. */
  etcdVersionOf(id: MemberId): string | undefined
  v2SupportOf(id: MemberId): V2Support
  /** Whether the peer is known to run this program; false until it was reached. */
  isOfThisProgram(id: MemberId): boolean
  /** Whether the peer is known to send no backend on request; false until it was reached. */
  ignoresBackendRequests(id: MemberId): boolean
  /** Whether the peer is known to ignore `Sorted` in a v2 SYNC; false until it was reached. */
  ignoresSortedExpiry(id: MemberId): boolean
}

/** The network's calls to the member. All are synchronous and fast. */
export interface PeerEvents {
  /** A message from a peer whose cluster id, version and membership were checked. */
  deliver(message: Message): void
  /** A message to this peer was lost (queue full, connection failed). */
  unreachable(id: MemberId): void
  /**
   * The streams from this peer were closed and a new connection was refused, so its process has
   * probably exited. Not reported again until another stream has been established.
   */
  connectionRefused(id: MemberId): void
  snapshotSent(id: MemberId, outcome: 'finish' | 'failure'): void
  /**
   * A peer responded that this member was removed from the cluster (403 on the pipeline, 410 on a
   * stream).
   */
  removedFromCluster(): void
  /** Whether the id belongs to a removed member, whose requests are always rejected. */
  isRemoved(id: MemberId): boolean
  /** Whether the id is a member now. */
  isMember(id: MemberId): boolean
  /**
   * Receives the body of a MsgSnap before the message is delivered. Resolves once the body is
   * durable; rejects if this server cannot import its format. `data` replaces the data of the
   * message's snapshot. The caller discards it only if this rejects.
   */
  receiveSnapshot(
    message: Message,
    body: AsyncIterable<Uint8Array>,
    data?: SpooledBytes,
  ): Promise<void>
  /** Writes the large data of a MsgSnap to disk, before its metadata has arrived. */
  spoolSnapshotData(chunks: AsyncIterable<Uint8Array>): Promise<SpooledBytes>
}
