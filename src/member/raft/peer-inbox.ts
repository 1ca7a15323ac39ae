import type { SpooledBytes } from '../../base/bytes/large-bytes.js'
import { threshold } from '../../base/fault-injection/buggify.js'
import type { MemberId } from '../../base/ids.js'
import { isNoSpace } from '../../base/no-space.js'
import type { PeerEvents } from '../../ports/peer-network.js'
import type { Message } from '../../wire/raftpb.js'
import { WireError } from '../../wire/reader.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import { WAL_QUEUE_BYTES_MAX } from '../member-settings.js'
import type { OnFatal } from '../ports.js'
import type { RunState } from '../run-state.js'
import { isBackendRequest, isRequestedSnapshot } from './backend-request.js'
import { DataLossGuard } from './data-loss-guard.js'
import type { FastFailover } from './fast-failover.js'
import { ForwardedProposals } from './forwarded-proposals.js'
import type { Leadership } from './leadership.js'
import { lostEntries } from './lost-entries.js'
import type { RaftLoop } from './raft-loop.js'

/** The memory of an entry in the Raft log, without its payload. */
const ENTRY_OVERHEAD_BYTES = 200
/** Unapplied entries may raise the Raft log's memory to this multiple of `logBytesMax`. */
const BACKLOG_LOG_SHARE = 2

export interface PeerInboxOptions
  extends Pick<
    MemberOptions,
    | 'clock'
    | 'findDataLoss'
    | 'id'
    | 'log'
    | 'memoryBudget'
    | 'node'
    | 'onRemoved'
    | 'removedAtStart'
    | 'scheduler'
    | 'settings'
    | 'snapshotIndex'
    | 'spoolSnapshotData'
    | 'stageSnapshot'
    | 'storage'
    | 'wal'
  > {
  readonly current: Pick<CurrentState, 'state'>
  readonly runState: Pick<RunState, 'isDraining' | 'isStopped'>
  readonly leadership: Pick<Leadership, 'leaderId'>
  readonly failover: Pick<FastFailover, 'onRefused'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'follow' | 'noteInput' | 'poke'>
  readonly space?:
    | { dropsEntries(message: Message): boolean; onSnapshotRejected(): void }
    | undefined
  readonly onBackendRequest: (request: Message) => void
  readonly onFatal: OnFatal
  /** Raft has handled a message from a peer. */
  readonly onMessage?: (message: Message) => void
}

/** Raft asserts these properties, so a message without them must not reach it. */
function hasValidEntries({ type, index, entries }: Message): boolean {
  if (type === 'MsgProp') return entries.length > 0
  if (type !== 'MsgApp') return true
  for (let at = 0; at < entries.length; at++)
    if (entries[at]?.index !== index + at + 1) return false
  return true
}

/** Receives Raft messages from peers, and the network's reports on messages sent to them. */
export class PeerInbox implements PeerEvents {
  readonly #options: PeerInboxOptions
  readonly #forwarded: ForwardedProposals
  readonly #dataLoss: DataLossGuard
  #isSelfRemoved = false

  constructor(options: PeerInboxOptions) {
    this.#options = options
    const { clock, leadership, loop, memoryBudget, settings } = options
    const step = (message: Message): boolean => this.step(message)
    this.#forwarded = new ForwardedProposals({
      clock,
      memoryBudget,
      settings,
      leadership,
      loop,
      step,
    })
    this.#dataLoss = new DataLossGuard({ ...options, deliver: (held) => this.deliver(held) })
  }

  /** Number of forwarded proposal messages that wait for a leader. */
  get waitingCount(): number {
    return this.#forwarded.count
  }

  /** Retries the forwarded proposals that Raft dropped. */
  submit(): void {
    this.#forwarded.submit()
  }

  /** Drops the forwarded proposals that have timed out. */
  expire(nowMs: number): void {
    this.#forwarded.expire(nowMs)
  }

  deliver(message: Message): void {
    const { log, loop, wal } = this.#options
    const { isDraining, isStopped } = this.#options.runState
    if (isStopped || isRequestedSnapshot(message)) return
    if (isBackendRequest(message)) {
      this.#options.onBackendRequest(message)
      return
    }
    if (!hasValidEntries(message)) {
      log.warn('dropped a message with missing or nonconsecutive entries', {
        'remote-peer-id': message.from.toString(16),
      })
      return
    }
    if (this.#dataLoss.holds(message)) return
    const lost = lostEntries(this.#options.node, message)
    if (lost !== undefined) {
      this.#options.onFatal(lost.summary, lost)
      return
    }
    // A member that is shutting down declines leadership; the leader then tries another voter.
    if (message.type === 'MsgTimeoutNow' && isDraining) return
    if (
      message.type === 'MsgApp' &&
      wal.queuedBytes > threshold('wal/queue-bytes', WAL_QUEUE_BYTES_MAX)
    ) {
      // The disk cannot keep up with the leader. Raft resends dropped entries.
      log.warn('dropped entries from the leader: the WAL write queue is full', {
        'queued-bytes': wal.queuedBytes,
      })
      return
    }
    if (message.type === 'MsgApp' && this.#options.space?.dropsEntries(message)) return
    if (message.type === 'MsgApp' && this.#outrunsApplying(message)) return
    if (!this.step(message) && !this.#forwarded.add(message)) {
      log.warn('dropped forwarded proposals: too many are waiting for a leader', {
        'remote-peer-id': message.from.toString(16),
      })
    }
    this.#options.onMessage?.(message)
    loop.follow()
  }

  /**
   * Whether an append must be dropped, and sent again later, because too many committed entries
   * wait to be applied. A leader's WAL can hold more entries than this member's memory, and
   * delivers them faster than they are applied. Only a member that is catching up drops any.
   */
  #outrunsApplying({ commit, entries, index }: Message): boolean {
    if (entries.length === 0 || commit <= index + entries.length) return false
    const { loop, node, settings, storage, wal } = this.#options
    const { logBytesMax = Number.POSITIVE_INFINITY } = settings
    const count = node.committed - loop.appliedIndex
    const bytes = storage.payloadBytes + wal.queuedBytes + count * ENTRY_OVERHEAD_BYTES
    return count > 0 && bytes > BACKLOG_LOG_SHARE * logBytesMax
  }

  /** Passes one message to Raft; returns false if Raft dropped its proposals. */
  step(message: Message): boolean {
    const { node, log } = this.#options
    try {
      const result = node.step(message)
      return result === 'ok' || result.kind !== 'dropped'
    } catch (error) {
      // An undecodable proposal is the peer's fault; any other exception is a bug in this program.
      if (!(error instanceof WireError)) throw error
      log.warn('dropped an unreadable message', {
        'remote-peer-id': message.from.toString(16),
        error: error.message,
      })
      return true
    }
  }

  unreachable(id: MemberId): void {
    const { loop, node } = this.#options
    const { isStopped } = this.#options.runState
    if (isStopped) return
    node.reportUnreachable(id)
    loop.poke()
  }

  connectionRefused(id: MemberId): void {
    this.#options.failover.onRefused(id)
  }

  snapshotSent(id: MemberId, outcome: 'finish' | 'failure'): void {
    const { loop, node } = this.#options
    const { isStopped } = this.#options.runState
    if (isStopped) return
    node.reportSnapshot(id, outcome)
    loop.poke()
  }

  /** Whether this member knows of its removal, from its Raft log or from a peer. */
  get isSelfRemoved(): boolean {
    return this.#isSelfRemoved
  }

  removedFromCluster(): void {
    this.#isSelfRemoved = true
    const { log, onRemoved } = this.#options
    const { isStopped } = this.#options.runState
    if (isStopped) return
    log.warn('the member has been permanently removed from the cluster')
    onRemoved()
  }

  isRemoved(id: MemberId): boolean {
    const { current, removedAtStart } = this.#options
    return current.state.membership.isRemoved(id) || removedAtStart.has(id)
  }

  isMember(id: MemberId): boolean {
    return this.#options.current.state.membership.member(id) !== undefined
  }

  receiveSnapshot(
    message: Message,
    body: AsyncIterable<Uint8Array>,
    data?: SpooledBytes,
  ): Promise<void> {
    if (isRequestedSnapshot(message)) return Promise.reject(new Error('no backend was requested'))
    return this.#options.stageSnapshot(message, body, data).catch(this.#onSnapshotFailed)
  }

  spoolSnapshotData(chunks: AsyncIterable<Uint8Array>): Promise<SpooledBytes> {
    return this.#options.spoolSnapshotData(chunks).catch(this.#onSnapshotFailed)
  }

  readonly #onSnapshotFailed = (error: unknown): never => {
    if (isNoSpace(error)) this.#options.space?.onSnapshotRejected()
    throw error
  }
}
