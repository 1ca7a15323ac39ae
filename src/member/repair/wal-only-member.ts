import type { SpooledBytes } from '../../base/bytes/large-bytes.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import { type MemberId, type Term, ZERO_INDEX } from '../../base/ids.js'
import { InvariantViolation } from '../../base/invariant.js'
import type { Membership } from '../../core/membership/membership.js'
import { payloadsSize } from '../../core/raft/entry-size.js'
import type { RawNode } from '../../core/raft/raw-node.js'
import type { PeerEvents, PeerNetwork } from '../../ports/peer-network.js'
import type { LargeSnapshot } from '../../store/snapshot/snapshot-file.js'
import type { Message } from '../../wire/raftpb.js'
import { createNode } from '../compose/create-node.js'
import { stageSnapshot } from '../compose/engine-lifecycle.js'
import type { CompositionSettings, MemberPorts } from '../compose/member-composition.js'
import type { StartPoint } from '../compose/start-point.js'
import { WAL_QUEUE_BYTES_MAX } from '../member-settings.js'
import { lostEntries } from '../raft/lost-entries.js'
import { RaftLoop } from '../raft/raft-loop.js'
import { checkReceivedSnapshot } from '../snapshot/check-received.js'
import { ReceivedData } from '../snapshot/received-data.js'
import { BackendFetch, type FetchGoal } from './backend-fetch.js'

/** The messages of a follower that only votes and appends. */
const HANDLED: ReadonlySet<Message['type']> = new Set([
  'MsgApp',
  'MsgHeartbeat',
  'MsgPreVote',
  'MsgPreVoteResp',
  'MsgVote',
] as const)

export type FetchOutcome =
  /**
   * The backend is staged. Its sender knew in `term` that the snapshot's entry was committed. The
   * receiver of the outcome discards `spooled`, which is the snapshot's data if that is on disk.
   */
  | Readonly<{
      kind: 'staged'
      snapshot: LargeSnapshot
      spooled?: SpooledBytes | undefined
      term: Term
      from: MemberId
    }>
  /** All peers run etcd. */
  | Readonly<{ kind: 'unsupported' }>
  /** The goal is no longer needed. */
  | Readonly<{ kind: 'cancelled' }>

interface WalOnlyOptions<Network extends PeerNetwork> {
  readonly start: StartPoint
  /** The members according to the WAL. */
  readonly membership: Membership
  readonly goal: FetchGoal
  readonly settings: CompositionSettings
  readonly ports: Pick<
    MemberPorts<Network>,
    | 'clock'
    | 'createNetwork'
    | 'engines'
    | 'entropy'
    | 'log'
    | 'onEnd'
    | 'scheduler'
    | 'snapshotFiles'
    | 'space'
    | 'stageDatabase'
  >
  /** Called at most once. The member has then stopped, and the caller closes the WAL. */
  readonly onOutcome: (outcome: FetchOutcome) => void
}

const ignore = (): void => undefined
const never = (): never => {
  throw new InvariantViolation('a member without a backend only votes and appends')
}

/**
 * A member while it fetches a new backend. It has its identity, WAL, term and vote, so it votes and
 * acknowledges entries, and counts toward the quorum. It never applies entries or campaigns.
 */
export class WalOnlyMember<Network extends PeerNetwork> implements PeerEvents {
  readonly network: Network
  readonly #options: WalOnlyOptions<Network>
  readonly #node: RawNode
  readonly #loop: RaftLoop
  readonly #fetch: BackendFetch
  /**
   * The limit for entries that are appended but not applied. The member loads this backlog into
   * memory when it resumes, so the limit of the in-memory Raft log applies.
   */
  readonly #backlogBytesMax: number
  #isStopped = false

  constructor(options: WalOnlyOptions<Network>) {
    const { goal, membership, ports, settings, start } = options
    const { clock, engines, log, scheduler } = ports
    const { id, storage } = start
    this.#options = options
    const limit = Math.min(settings.logBytesMax ?? WAL_QUEUE_BYTES_MAX, WAL_QUEUE_BYTES_MAX)
    this.#backlogBytesMax = storage.payloadBytes + threshold('repair/backlog-bytes', limit)
    const node = createNode(options, { campaigns: false })
    this.#node = node
    const network = ports.createNetwork(this)
    this.network = network
    this.#loop = new RaftLoop({
      clock,
      id,
      network,
      node,
      scheduler,
      storage,
      snapshotIndex: start.snapshot?.metadata.index ?? ZERO_INDEX,
      leadership: { isLeader: false },
      lateHeartbeats: { observe: ignore },
      logWriter: {
        write: (write, done) =>
          start.wal.save(write, (failure) => {
            if (failure === undefined) done()
            else this.#end('failed', 'failed to save Raft hard state and entries', failure)
          }),
      },
      backendKeepsUp: () => false,
      onSoftState: ignore,
      submitInput: never,
      onReadIndex: never,
      sendSnapshot: never,
      installSnapshot: never,
      canApply: never,
      apply: never,
      onApplied: never,
    })
    this.#fetch = new BackendFetch({
      id,
      goal,
      clock,
      log,
      network,
      electionTimeoutMs: settings.electionTimeoutMs,
      leaderId: () => this.#leaderId,
      stage: (index, body) => stageSnapshot(engines, index, body, ports),
    })
    for (const peer of membership.members())
      if (peer.id !== id) network.addPeer(peer.id, peer.peerUrls)
    ports.space?.measure()
    this.#scheduleTick()
  }

  /** Ignores all further events. The caller stops the network and closes the WAL. */
  stop(): void {
    this.#isStopped = true
    this.#loop.stop()
  }

  deliver(message: Message): void {
    const { type } = message
    if (this.#isStopped || !HANDLED.has(type)) return
    // The leader resends dropped entries.
    if (type === 'MsgApp' && !this.#hasCapacityFor(message)) return
    const lost = lostEntries(this.#node, message)
    if (lost !== undefined) {
      this.#end('failed', lost.summary, lost)
      return
    }
    this.#node.step(message)
    this.#loop.follow()
  }

  /**
   * Accepts any snapshot: one that this member has requested, or one that the leader sends to a
   * lagging follower.
   */
  async receiveSnapshot(
    message: Message,
    body: AsyncIterable<Uint8Array>,
    spooled?: SpooledBytes,
  ): Promise<void> {
    const { from, term } = message
    if (this.#isStopped || message.snapshot === undefined) throw new Error('raft: stopped')
    const snapshot = { ...message.snapshot, data: spooled ?? message.snapshot.data }
    await checkReceivedSnapshot(snapshot.data, this.#options.ports.scheduler)
    await this.#fetch.receive(from, snapshot.metadata.index, body)
    if (this.#isStopped) spooled?.discard()
    else this.#finish({ kind: 'staged', snapshot, spooled, term, from })
  }

  spoolSnapshotData(chunks: AsyncIterable<Uint8Array>): Promise<SpooledBytes> {
    return new ReceivedData(this.#options.ports).spool(chunks)
  }

  /** Lets this member vote at once if the leader has exited; see `FastFailover`. */
  connectionRefused(peer: MemberId): void {
    const { goal } = this.#options
    if (this.#isStopped || peer !== this.#leaderId || !this.#node.usesPreVote) return
    if (!goal.peerIds.some((id) => this.network.isOfEtcd(id))) this.#node.forgetLeader()
  }

  removedFromCluster(): void {
    this.#end('removed', 'the member has been permanently removed from the cluster', undefined)
  }

  isRemoved(id: MemberId): boolean {
    return this.#options.membership.isRemoved(id)
  }

  isMember(id: MemberId): boolean {
    return this.#options.membership.member(id) !== undefined
  }

  /** Only a leader acts on these reports. */
  readonly unreachable = ignore
  readonly snapshotSent = ignore

  #hasCapacityFor({ entries }: Message): boolean {
    const { ports, start } = this.#options
    const { queuedBytes } = start.wal
    if (entries.length === 0) return true
    if (start.storage.payloadBytes + queuedBytes > this.#backlogBytesMax) return false
    const freeBytes = ports.space?.snapshotBudgetBytes() ?? Number.POSITIVE_INFINITY
    return queuedBytes + payloadsSize(entries) <= freeBytes
  }

  get #leaderId(): MemberId {
    return this.#node.basicStatus().softState.lead
  }

  #scheduleTick(): void {
    const { ports, settings } = this.#options
    ports.scheduler.later(settings.tickMs, () => {
      if (this.#isStopped) return
      this.#scheduleTick()
      if (this.#node.tick()) this.#loop.follow()
      if (this.#fetch.isUnsupported) this.#finish({ kind: 'unsupported' })
      else if (this.#fetch.isCancelled()) this.#finish({ kind: 'cancelled' })
      else this.#fetch.tick()
    })
  }

  #finish(outcome: FetchOutcome): void {
    this.stop()
    this.#options.onOutcome(outcome)
  }

  #end(reason: 'failed' | 'removed', message: string, cause: unknown): void {
    if (this.#isStopped) return
    this.stop()
    this.#options.ports.onEnd(reason, message, cause)
  }
}
