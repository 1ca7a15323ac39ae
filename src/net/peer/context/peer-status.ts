import { idToHex, type MemberId } from '../../../base/ids.js'
import type { V2Support } from '../../../ports/peer-network.js'
import type { PeerContext } from './peer-context.js'

/** What failed, in etcd's words: `failed to <action> <id> on <source> (<reason>)`. */
interface PeerFailure {
  readonly source: string
  readonly action: 'dial' | 'read' | 'write' | 'heartbeat' | 'post'
  readonly reason: string
}

/**
 * Whether a peer is reachable, and since when. A success on any channel activates the peer, and a
 * failure on any channel deactivates it, except that of a request while the streams are up.
 */
export class PeerStatus {
  readonly #context: PeerContext
  readonly #id: MemberId
  readonly #isStreaming: () => boolean
  #activeSinceMs: number | undefined
  /** Number of established streams from the peer. */
  #streamCount = 0
  /** A stream has closed since a refused connection was last reported. */
  #hasLostStream = false
  /** The server implementation that the peer's last stream came from. */
  program: 'unknown' | 'etcd' | 'this' = 'unknown'
  /** The version on the peer's last stream, even a closed one, if that stream came from etcd. */
  etcdVersion: string | undefined
  /** Whether that version is 3.6 or later. */
  lacksV2Api = false
  /** Whether the peer's last request proved its v2 support, with no sign of a restart since. */
  hasProvedV2Support = false
  /**
   * Whether the peer's last stream lacked the header which announces that the peer sends its
   * backend on request.
   */
  ignoresBackendRequests = false
  /** Whether its last stream lacked the header which announces `Sorted` in a v2 SYNC. */
  ignoresSortedExpiry = false
  /**
   * The version that the peer reported on a stream that is still open; undefined = it must be
   * fetched.
   */
  version: string | undefined
  /** Whether the peer reported a cluster id mismatch. */
  isForeign = false
  /** Whether its port refused the last dial for a stream. */
  wasDialRefused = false

  /** `isStreaming` tells whether streams are established in both directions. */
  constructor(context: PeerContext, id: MemberId, isStreaming: () => boolean) {
    this.#isStreaming = isStreaming
    this.#context = context
    this.#id = id
  }

  get activeSinceMs(): number | undefined {
    return this.#activeSinceMs
  }

  get isActive(): boolean {
    return this.#activeSinceMs !== undefined
  }

  get v2Support(): V2Support {
    if (this.#streamCount > 0) return this.lacksV2Api ? 'absent' : 'present'
    return this.hasProvedV2Support ? 'present' : 'unknown'
  }

  activate(): void {
    if (this.isActive) return
    this.#activeSinceMs = this.#context.clock.monotonicMs()
    this.#context.log.info('peer became active', { 'peer-id': idToHex(this.#id) })
    this.#context.observer?.activeChanged(this.#id, true)
  }

  deactivate({ source, action, reason }: PeerFailure): void {
    const { log, observer } = this.#context
    const peer = idToHex(this.#id)
    if (!this.isActive) {
      if (!log.isDebugEnabled) return
      const error = `failed to ${action} ${peer} on ${source} (${reason})`
      log.debug('peer deactivated again', { 'peer-id': peer, error })
      return
    }
    this.#activeSinceMs = undefined
    log.warn('peer became inactive (message send to peer failed)', {
      'peer-id': peer,
      error: `failed to ${action} ${peer} on ${source} (${reason})`,
    })
    observer?.activeChanged(this.#id, false)
  }

  /**
   * A request can time out long after the streams have reconnected. They would not activate the
   * peer again, and no further request may follow.
   */
  onRequestFailed(failure: PeerFailure): void {
    this.hasProvedV2Support = false
    if (!this.#isStreaming()) this.deactivate(failure)
  }

  /** A stream from the peer was established. */
  onStreamOpened(): void {
    this.#streamCount++
    this.wasDialRefused = false
    this.activate()
  }

  onStreamClosed(): void {
    this.#streamCount--
    this.#hasLostStream = true
    // The next server at this address may run another version.
    this.version = undefined
    this.hasProvedV2Support = false
  }

  /** The peer's port refused the connection for a stream. */
  onDialRefused(): void {
    if (this.#streamCount > 0 || !this.#hasLostStream) return
    this.#hasLostStream = false
    this.#context.events.connectionRefused(this.#id)
  }

  /** The peer was removed: stops counting it as active. */
  retire(): void {
    if (!this.isActive) return
    this.#activeSinceMs = undefined
    this.#context.observer?.activeChanged(this.#id, false)
  }
}
