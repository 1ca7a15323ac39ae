import { failureText } from '../../base/failure-text.js'
import { idToHex, type LogIndex, type MemberId, NO_MEMBER } from '../../base/ids.js'
import { isNoSpace } from '../../base/no-space.js'
import type { Clock } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import type { PeerNetwork } from '../../ports/peer-network.js'
import { backendRequest } from '../raft/backend-request.js'

/** The pause after a failed transfer doubles up to this many election timeouts. */
const BACKOFF_MAX = 16
/** Interval between warnings while no backend arrives, in election timeouts. */
const WARNING_INTERVAL = 10

/** Which backends the member can continue from, and what to tell the operator meanwhile. */
export interface FetchGoal {
  readonly peerIds: readonly MemberId[]
  /** The WAL's snapshot. A backend that has applied it needs no other repair. */
  readonly index: LogIndex
  /** The oldest backend that the WAL may continue from. Requested if no peer has a newer one. */
  readonly indexMin: LogIndex
  /** How many corrupt backends each peer has sent. Such a peer is asked last, after a pause. */
  readonly corruptCopies: ReadonlyMap<MemberId, number>
  /** Polled between transfers. False ends the fetch. */
  readonly isNeeded: () => boolean
  readonly adviceWithoutSource: string
  readonly adviceWithoutSpace: string
}

interface BackendFetchOptions {
  readonly id: MemberId
  readonly goal: FetchGoal
  readonly electionTimeoutMs: number
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
  readonly network: Pick<PeerNetwork, 'activeSinceMs' | 'ignoresBackendRequests' | 'send'>
  readonly leaderId: () => MemberId
  /** Writes a snapshot's body next to the live backend. */
  readonly stage: (index: LogIndex, body: AsyncIterable<Uint8Array>) => Promise<void>
}

/** Asks the peers for a backend, one at a time and followers first, until one sends it. */
export class BackendFetch {
  readonly #options: BackendFetchOptions
  /** The peers that were asked in this round. */
  readonly #asked = new Set<MemberId>()
  readonly #startMs: number
  #index: LogIndex
  #isReceiving = false
  #backoff = 1
  #requestDueMs = 0
  #warningDueMs: number

  constructor(options: BackendFetchOptions) {
    this.#options = options
    this.#startMs = options.clock.monotonicMs()
    this.#index = options.goal.index
    this.#warningDueMs = this.#after(WARNING_INTERVAL / 2)
  }

  /** Whether every peer is known to run etcd. */
  get isUnsupported(): boolean {
    const { goal, network } = this.#options
    return !this.#isReceiving && goal.peerIds.every((id) => network.ignoresBackendRequests(id))
  }

  /**
   * Whether the fetch is no longer needed, because the fault has ended or changed. A transfer in
   * progress is completed regardless.
   */
  isCancelled(): boolean {
    return !this.#isReceiving && !this.#options.goal.isNeeded()
  }

  tick(): void {
    const { clock, goal, id: from, log, network } = this.#options
    const nowMs = clock.monotonicMs()
    if (this.#isReceiving || nowMs < this.#requestDueMs) return
    const sources = this.#sources()
    if (nowMs >= this.#warningDueMs) {
      this.#warningDueMs = this.#after(WARNING_INTERVAL)
      log.warn('waiting for a healthy member to send its backend', {
        'peer-ids': goal.peerIds.map(idToHex),
        'reachable-peer-ids': sources.map(idToHex),
        advice: goal.adviceWithoutSource,
      })
    }
    if (sources.length > 0 && sources.every((id) => this.#asked.has(id))) {
      this.#asked.clear()
      this.#index = goal.indexMin
    }
    const copiesOf = (id: MemberId): number => goal.corruptCopies.get(id) ?? 0
    const [to] = sources
      .filter((id) => !this.#asked.has(id))
      .sort((a, b) => copiesOf(a) - copiesOf(b))
    if (to === undefined) return
    const pause = copiesOf(to) === 0 ? 0 : Math.min(2 ** copiesOf(to), BACKOFF_MAX)
    if (nowMs < this.#startMs + pause * this.#options.electionTimeoutMs) return
    this.#asked.add(to)
    this.#requestDueMs = this.#after(1)
    network.send([backendRequest({ from, to }, this.#index)])
  }

  /** Stages the body of a snapshot. Rejects if it fails, or while another one is being staged. */
  async receive(from: MemberId, index: LogIndex, body: AsyncIterable<Uint8Array>): Promise<void> {
    const { goal, log, stage } = this.#options
    if (index < goal.indexMin) throw new Error('the snapshot is too old')
    if (this.#isReceiving) throw new Error('another snapshot is being received')
    this.#isReceiving = true
    try {
      await stage(index, body)
    } catch (error) {
      this.#requestDueMs = this.#after(this.#backoff)
      this.#backoff = Math.min(2 * this.#backoff, BACKOFF_MAX)
      log.warn('failed to fetch a backend; retrying', {
        'remote-peer-id': idToHex(from),
        error: failureText(error),
        ...(isNoSpace(error) && { advice: goal.adviceWithoutSpace }),
      })
      throw error
    } finally {
      this.#isReceiving = false
    }
  }

  /** The leader comes last, and may have joined after the last entry of this member's WAL. */
  #sources(): readonly MemberId[] {
    const { goal, leaderId, network } = this.#options
    const leader = leaderId()
    const followers = goal.peerIds.filter(
      (id) => id !== leader && network.activeSinceMs(id) !== undefined,
    )
    return [...followers, leader].filter(
      (id) => id !== NO_MEMBER && !network.ignoresBackendRequests(id),
    )
  }

  #after(electionTimeouts: number): number {
    const { clock, electionTimeoutMs } = this.#options
    return clock.monotonicMs() + electionTimeouts * electionTimeoutMs
  }
}
