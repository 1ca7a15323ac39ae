import { type HealthState, UNHEALTHY_REASONS } from '../../base/health-state.js'
import type { LogIndex, MemberId } from '../../base/ids.js'
import { quorumOf } from '../../core/membership/reconfiguration.js'
import type { Message } from '../../wire/raftpb.js'
import type { CurrentState } from '../current-state.js'
import type { MemberOptions } from '../member-options.js'
import { requestTimeoutMs } from '../member-settings.js'
import type { Leadership } from '../raft/leadership.js'
import type { RaftLoop } from '../raft/raft-loop.js'
import type { WalWriter } from '../raft/wal-writer.js'
import type { SpaceMonitor } from './space-monitor.js'
import { TickSamples } from './tick-samples.js'

/** Time for the messages of an election that starts at the longest randomized timeout. */
const VOTING_TICKS = 2
/** Election timeouts for which a follower's disk must be full before it rejects calls. */
const FULL_TIMEOUTS = 5

interface MemberHealthOptions
  extends Pick<MemberOptions, 'id' | 'log' | 'network' | 'node' | 'settings' | 'storage'> {
  readonly current: Pick<CurrentState, 'confState'>
  readonly leadership: Pick<Leadership, 'isLeader'>
  readonly loop: Pick<RaftLoop, 'appliedIndex'>
  readonly logWriter: Pick<WalWriter, 'completedCount' | 'startedCount'>
  readonly space?: Pick<SpaceMonitor, 'isFull' | 'isMissingEntries' | 'rejectsGrowth'> | undefined
}

/**
 * Decides whether this member can serve requests that need a quorum. The first match counts:
 *
 * - `disk_full`: a write waits for free space, or this follower has none for the leader's entries.
 * - `disk_stalled`: a WAL write has been in flight for the request timeout. One election timeout is
 *   enough if a quorum has had the entries on disk for that long, which only a minority can find.
 * - `no_leader`: a leader has not heard from a quorum for one election timeout, or another member
 *   has not heard from a leader for longer than an election takes.
 * - `awaiting_snapshot`: the leader has begun to send a snapshot, and its index is not applied yet.
 *   This lasts between the attempts of a transfer that fails.
 * - `apply_lag`: an entry has been committed for the request timeout and is still not applied.
 *
 * Time is counted in ticks, so a busy event loop is not mistaken for a silent peer or a slow disk.
 */
export class MemberHealth {
  readonly #options: MemberHealthOptions
  readonly #requestTicks: number
  readonly #followerSilenceTicksMax: number
  readonly #commits: TickSamples
  readonly #startedWrites: TickSamples
  /** The tick of each peer's last message. Peers that have fallen silent are dropped. */
  readonly #heardTicks = new Map<MemberId, number>()
  readonly #tickListeners: (() => void)[] = []
  #ticks = 0
  /**
   * The tick at which this member last heard from a leader, or, if it leads, from a quorum. That
   * contact is valid for `#silenceTicksMax` ticks.
   */
  #contactTick = 0
  #silenceTicksMax: number
  /** The leader's commit index. It is above the local one while this member is catching up. */
  #leaderCommit = 0
  /** The index of the last snapshot that began to arrive. */
  #snapshotIndex = 0
  #stateAtTick: HealthState = 'healthy'
  /** Consecutive ticks with a full disk while the other members could serve. */
  #fullTicks = 0

  constructor(options: MemberHealthOptions) {
    this.#options = options
    const { settings } = options
    this.#requestTicks = Math.ceil(requestTimeoutMs(settings) / settings.tickMs)
    this.#followerSilenceTicksMax = 2 * settings.electionTicks + VOTING_TICKS
    this.#silenceTicksMax = this.#followerSilenceTicksMax
    this.#commits = new TickSamples(this.#requestTicks)
    this.#startedWrites = new TickSamples(this.#requestTicks)
  }

  /** A member becomes unhealthy only at a tick, and recovers at once. Cheap while it is healthy. */
  get state(): HealthState {
    return this.#stateAtTick === 'healthy' ? 'healthy' : this.#evaluate()
  }

  /**
   * Whether this member is unhealthy while others may be able to serve. They cannot if every quorum
   * needs this member or one that is not running, or if a reachable quorum is electing a leader.
   */
  get shouldRedirect(): boolean {
    const { state } = this
    if (state === 'healthy') return false
    const { current, id: self, network } = this.#options
    const { voters } = current.confState
    const others = voters.filter((id) => id !== self && !network.refusesConnections(id))
    // A member that has just joined knows no voters yet.
    if (voters.length > 0 && others.length < quorumOf(voters.length)) return false
    if (state !== 'no_leader') return true
    return this.#ticks - this.#quorumHeardTick() > this.#silenceTicksMax
  }

  /**
   * Whether this follower should reject calls: its disk has stayed full, and the other members have
   * committed entries without it. Until they do, its data is current, and etcd would not have
   * exited either.
   */
  get shouldReject(): boolean {
    const { loop, settings, space } = this.#options
    if (this.#fullTicks < FULL_TIMEOUTS * settings.electionTicks) return false
    const isBehind = loop.appliedIndex < Math.max(this.#leaderCommit, this.#snapshotIndex)
    return this.state === 'disk_full' && (isBehind || space?.isMissingEntries === true)
  }

  /** Calls `listener` after each periodic update of the state. */
  onTick(listener: () => void): void {
    this.#tickListeners.push(listener)
  }

  /** Called for each message from a peer. */
  onMessage({ type, from, term, commit, reject }: Message): void {
    // A peer that rejects a pre-vote may have a leader that this member cannot reach.
    if (type === 'MsgPreVoteResp' && reject) return
    this.#heardTicks.set(from, this.#ticks)
    if ((type !== 'MsgApp' && type !== 'MsgHeartbeat') || term < this.#options.node.term) return
    this.#contactTick = this.#ticks
    this.#silenceTicksMax = this.#followerSilenceTicksMax
    if (commit > this.#leaderCommit) this.#leaderCommit = commit
  }

  /**
   * Call this when a snapshot begins to arrive. Until then, a member that is so far behind does not
   * learn the leader's commit index.
   */
  onSnapshotOffered(index: LogIndex): void {
    this.#snapshotIndex = index
  }

  /** Called each `tickMs`. */
  tick(): void {
    const { log, logWriter, node } = this.#options
    this.#ticks++
    this.#commits.record(Math.max(node.committed, this.#leaderCommit))
    this.#startedWrites.record(logWriter.startedCount)
    for (const [id, heardTick] of this.#heardTicks) {
      const isOld = this.#ticks - heardTick > this.#followerSilenceTicksMax
      if (isOld) this.#heardTicks.delete(id)
    }
    const before = this.#stateAtTick
    const state = this.#evaluate()
    this.#stateAtTick = state
    this.#fullTicks = state === 'disk_full' && this.#canOthersServe ? this.#fullTicks + 1 : 0
    for (const listener of this.#tickListeners) listener()
    if (state === before) return
    if (state === 'healthy') log.info('member is healthy again', { 'previous-reason': before })
    else log.warn('member is unhealthy', { reason: state, detail: UNHEALTHY_REASONS[state] })
  }

  #evaluate(): HealthState {
    const { leadership, loop, settings } = this.#options
    if (leadership.isLeader) {
      this.#contactTick = Math.max(this.#contactTick, this.#quorumHeardTick())
      this.#silenceTicksMax = settings.electionTicks
    }
    if (this.#options.space?.isFull) return 'disk_full'
    if (this.isDiskBehindQuorum || this.isDiskHung) return 'disk_stalled'
    if (this.#ticks - this.#contactTick > this.#silenceTicksMax) return 'no_leader'
    if (loop.appliedIndex < this.#snapshotIndex) return 'awaiting_snapshot'
    return loop.appliedIndex < this.#commits.ago(this.#requestTicks) ? 'apply_lag' : 'healthy'
  }

  /** Whether another member leads, and has a quorum with free disk space. */
  get #canOthersServe(): boolean {
    const { leadership, settings, space } = this.#options
    if (leadership.isLeader || space?.rejectsGrowth) return false
    return this.#ticks - this.#contactTick <= settings.electionTicks && this.shouldRedirect
  }

  /** Whether the WAL is still writing entries that others committed an election timeout ago. */
  get isDiskBehindQuorum(): boolean {
    const { settings, storage } = this.#options
    const ticks = settings.electionTicks
    return this.#hasWriteOlderThan(ticks) && storage.lastIndex() < this.#commits.ago(ticks)
  }

  /** Whether a WAL write has been in flight for the request timeout. */
  get isDiskHung(): boolean {
    return this.#hasWriteOlderThan(this.#requestTicks)
  }

  #hasWriteOlderThan(ticks: number): boolean {
    return this.#options.logWriter.completedCount < this.#startedWrites.ago(ticks)
  }

  /** The latest tick since which a quorum has been heard, counting this member. */
  #quorumHeardTick(): number {
    const { current, id: self } = this.#options
    const heardTicks = current.confState.voters
      .map((id) => (id === self ? this.#ticks : (this.#heardTicks.get(id) ?? 0)))
      .sort((a, b) => b - a)
    return heardTicks[heardTicks.length >> 1] ?? 0
  }
}
