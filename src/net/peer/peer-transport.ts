import type { IncomingMessage, ServerResponse } from 'node:http'
import type { LargeBytes } from '../../base/bytes/large-bytes.js'
import { idToHex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { InvariantViolation, invariant } from '../../base/invariant.js'
import type { PeerNetwork, SnapshotBody, V2Support } from '../../ports/peer-network.js'
import type { Message } from '../../wire/raftpb.js'
import { FlushQueue } from '../http2/framing/flush-queue.js'
import type { PeerContext, PeerTransportOptions } from './context/peer-context.js'
import { IDLE_CHECKS, PEER_SIZES, PEER_TIMINGS, REMOTES_MAX } from './context/peer-limits.js'
import { SharedInterval } from './context/shared-interval.js'
import { PeerAgent } from './http/dial.js'
import { NODE_TIMERS } from './http/peer-timers.js'
import { Peer, Remote, type StreamDirection } from './peer.js'
import { PeerHandler } from './peer-handler.js'

function createContext(
  options: PeerTransportOptions,
  transport: Pick<PeerContext, 'isStopped' | 'deliver'>,
): PeerContext {
  let wasRemovalReported = false
  const timings = { ...PEER_TIMINGS, ...options.timings }
  const { timers = NODE_TIMERS } = options
  return {
    ...options,
    ...transport,
    timers,
    timings,
    sizes: { ...PEER_SIZES, ...options.sizes },
    linkHeartbeats: new SharedInterval(timers, timings.linkHeartbeatMs),
    idleChecks: new SharedInterval(timers, timings.streamIdleMs / IDLE_CHECKS),
    unsent: new FlushQueue(),
    idText: idToHex(options.id),
    clusterIdText: idToHex(options.clusterId),
    reportRemoved: () => {
      if (wasRemovalReported) return
      wasRemovalReported = true
      options.events.removedFromCluster()
    },
  }
}

/**
 * The production PeerNetwork: etcd's peer protocol over HTTP/1.1. The server's listener passes it
 * the requests of the peer port. States: running → stopped; a stopped transport ignores every call.
 */
export class PeerTransport implements PeerNetwork {
  readonly #context: PeerContext
  readonly #agent: PeerAgent
  readonly #peers = new Map<MemberId, Peer>()
  readonly #remotes = new Map<MemberId, Remote>()
  readonly #handler: PeerHandler
  #snapshotsInFlight = 0
  #isStopped = false

  constructor(options: PeerTransportOptions) {
    this.#context = createContext(options, {
      isStopped: () => this.#isStopped,
      deliver: this.#deliver,
    })
    this.#agent = new PeerAgent(this.#context)
    this.#handler = new PeerHandler(this.#context, {
      attach: (id, kind, response, history) => {
        const peer = this.#peers.get(id)
        peer?.attach(kind, response, history)
        return peer !== undefined
      },
      hasPeer: (id) => this.#peers.has(id),
      onPost: (id, { headers }) => this.#peers.get(id)?.onRequest(headers),
      addRemote: (id, urls) => this.addRemote(id, urls),
    })
    options.history?.onChange(() => {
      for (const peer of this.#peers.values()) peer.checkHistory()
    })
  }

  /** Peers that are reachable now. */
  get activePeers(): number {
    let count = 0
    for (const peer of this.#peers.values()) if (peer.isActive) count++
    return count
  }

  /**
   * Handles one HTTP/1.1 request of the peer port. Returns false, without touching the request, if
   * the path is not `/raft`, `/raft/stream/…`, `/raft/snapshot` or `/raft/probing`.
   */
  handlePeerRequest(request: IncomingMessage, response: ServerResponse): boolean {
    return this.#handler.handle(request, response)
  }

  send(messages: readonly Message[]): void {
    if (this.#isStopped) return
    let nowMs: number | undefined
    for (const message of messages) {
      if (message.to === NO_MEMBER) continue
      const peer = this.#peers.get(message.to)
      if (peer !== undefined) {
        if (message.type === 'MsgApp') {
          nowMs ??= this.#context.clock.monotonicMs()
          peer.sendAppend(message, nowMs)
        } else peer.send(message)
        continue
      }
      const remote = this.#remotes.get(message.to)
      if (remote !== undefined) {
        remote.send(message)
        continue
      }
      if (!this.#context.log.isDebugEnabled) continue
      this.#context.log.debug('ignored message send request; unknown remote peer target', {
        type: message.type,
        'unknown-target-peer-id': idToHex(message.to),
      })
    }
  }

  readonly #deliver = (message: Message): void => {
    try {
      this.#context.events.deliver(message)
    } catch (error) {
      // An exception in the member leaves its state in doubt, so it is fatal. Other errors in the
      // transport close only one connection.
      if (error instanceof InvariantViolation) throw error
      throw new InvariantViolation('the member failed to process a Raft message', { cause: error })
    }
  }

  flush(): void {
    this.#context.unsent.flush()
  }

  sendSnapshot(message: Message, body: SnapshotBody, data?: LargeBytes): void {
    const hasSnapshot = message.type === 'MsgSnap' && message.snapshot !== undefined
    invariant(hasSnapshot, 'a snapshot body follows a MsgSnap with its snapshot')
    const peer = this.#peers.get(message.to)
    const isFull = this.#snapshotsInFlight >= this.#context.sizes.snapshotsMax
    if (this.#isStopped || peer === undefined || isFull) {
      body.close()
      if (!this.#isStopped) this.#context.events.snapshotSent(message.to, 'failure')
      return
    }
    this.#snapshotsInFlight++
    void peer.sendSnapshot(message, body, data).finally(() => this.#snapshotsInFlight--)
  }

  addPeer(id: MemberId, urls: readonly string[]): void {
    if (this.#isStopped || id === this.#context.id) return
    const known = this.#peers.get(id)
    if (known !== undefined) {
      if (!known.hasUrls(urls)) this.updatePeer(id, urls)
      return
    }
    this.#remotes.get(id)?.stop()
    this.#remotes.delete(id)
    const context = this.#context
    this.#peers.set(id, new Peer({ context, agent: this.#agent, id, urls }))
    context.log.info('added remote peer', this.#fields('remote', id, urls))
  }

  addRemote(id: MemberId, urls: readonly string[]): void {
    if (this.#isStopped || id === this.#context.id || id === NO_MEMBER) return
    if (this.#peers.has(id) || this.#remotes.has(id) || this.#remotes.size >= REMOTES_MAX) return
    this.#remotes.set(id, new Remote({ context: this.#context, agent: this.#agent, id, urls }))
    this.#context.log.info('added new remote peer', this.#fields('remote', id, urls))
  }

  updatePeer(id: MemberId, urls: readonly string[]): void {
    const peer = this.#peers.get(id)
    if (this.#isStopped || peer === undefined) return
    peer.update(urls)
    this.#context.log.info('updated remote peer', this.#fields('updated-remote', id, urls))
  }

  removePeer(id: MemberId): void {
    if (this.#isStopped) return
    const peer = this.#peers.get(id)
    const fields = {
      'local-member-id': this.#context.idText,
      'removed-remote-peer-id': idToHex(id),
    }
    if (peer === undefined) {
      this.#context.log.warn('skipped removing already removed peer', fields)
      return
    }
    this.#peers.delete(id)
    peer.stop()
    this.#context.log.info('removed remote peer', fields)
  }

  isOfEtcd(id: MemberId): boolean {
    return this.#peers.get(id)?.program === 'etcd'
  }

  etcdVersionOf(id: MemberId): string | undefined {
    return this.#peers.get(id)?.etcdVersion
  }

  v2SupportOf(id: MemberId): V2Support {
    return this.#peers.get(id)?.v2Support ?? 'unknown'
  }

  isOfThisProgram(id: MemberId): boolean {
    return this.#peers.get(id)?.program === 'this'
  }

  ignoresSortedExpiry(id: MemberId): boolean {
    return this.#peers.get(id)?.ignoresSortedExpiry === true
  }

  ignoresBackendRequests(id: MemberId): boolean {
    return this.#peers.get(id)?.ignoresBackendRequests === true
  }

  supportsKeys(id: MemberId): boolean {
    return this.#peers.get(id)?.supportsKeys === true
  }

  /**
   * Ends the streams whose peers have not proved a key that they need by now. An outgoing stream
   * first delivers its queued messages, but an incoming one loses those in flight.
   */
  checkKeys(direction: StreamDirection): void {
    for (const peer of this.#peers.values()) peer.checkKey(direction)
  }

  /** The server version of a member, known while a stream from it is open. */
  versionOf(id: MemberId): string | undefined {
    return this.#peers.get(id)?.version
  }

  activeSinceMs(id: MemberId): number | undefined {
    return this.#peers.get(id)?.activeSinceMs
  }

  refusesConnections(id: MemberId): boolean {
    return this.#peers.get(id)?.refusesConnections === true
  }

  roundTripMs(id: MemberId): number | undefined {
    return this.#peers.get(id)?.baseRoundTripMs
  }

  /** The highest round-trip time to any peer; undefined = none was measured. */
  get longestRoundTripMs(): number | undefined {
    const all = [...this.#peers.values()].map(({ roundTripMs }) => roundTripMs ?? -1)
    const longest = Math.max(...all)
    return longest < 0 ? undefined : longest
  }

  /**
   * Closes all connections and clears all timers. Queued stream data is still sent, for at most
   * `lingerMs`.
   */
  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    for (const peer of this.#peers.values()) peer.stop()
    for (const remote of this.#remotes.values()) remote.stop()
    this.#peers.clear()
    this.#remotes.clear()
    this.#agent.destroy()
  }

  #fields(prefix: string, id: MemberId, urls: readonly string[]): Record<string, unknown> {
    return {
      'local-member-id': this.#context.idText,
      [`${prefix}-peer-id`]: idToHex(id),
      [`${prefix}-peer-urls`]: urls,
    }
  }
}
