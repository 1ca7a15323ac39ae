import { NO_MEMBER } from '../base/ids.js'
import type { ProposalAdmission } from './admission/proposal-admission.js'
import type { BackendMaintenance } from './backend/backend-maintenance.js'
import type { Compactor } from './backend/compactor.js'
import type { WalCatchUp } from './catch-up/wal-catch-up.js'
import type { ClusterSupervisor } from './cluster/cluster-supervisor.js'
import type { DeadMembers } from './cluster/dead-member-removal.js'
import type { DowngradeService } from './cluster/downgrade-service.js'
import type { LeadershipTransfer } from './cluster/leadership-transfer.js'
import type { LearnerPromoter } from './cluster/learner-promoter.js'
import type { PreferredLeader } from './cluster/preferred-leader.js'
import type { CurrentState } from './current-state.js'
import type { LeaderHandover } from './health/leader-handover.js'
import type { MemberHealth } from './health/member-health.js'
import type { SpaceMonitor } from './health/space-monitor.js'
import type { LeaseKeeper } from './lease/lease-keeper.js'
import type { LinearizableReads } from './linearizable-reads.js'
import type { MemberOptions } from './member-options.js'
import type { Leadership } from './raft/leadership.js'
import type { PeerInbox } from './raft/peer-inbox.js'
import type { PendingProposals } from './raft/pending-proposals.js'
import type { RaftLoop } from './raft/raft-loop.js'
import type { WalWriter } from './raft/wal-writer.js'
import type { RunState } from './run-state.js'
import type { ShutdownDrain } from './shutdown-drain.js'
import type { SnapshotExchange } from './snapshot/snapshot-exchange.js'
import type { TenantRegistry } from './tenants/tenant-registry.js'

/** Interval between checks whether the entries committed before a restart are applied, ms. */
const APPLY_WAIT_MS = 5

export interface MemberLifecycleOptions
  extends Pick<
    MemberOptions,
    'clock' | 'id' | 'log' | 'network' | 'node' | 'scheduler' | 'settings'
  > {
  readonly current: Pick<CurrentState, 'confState' | 'state'>
  readonly runState: Pick<RunState, 'beginStop' | 'isStopped' | 'isStopping' | 'stop'>
  readonly leadership: Pick<Leadership, 'expire' | 'isAwaited' | 'isLeader' | 'leaderId'>
  readonly proposals: Pick<PendingProposals, 'failAll'>
  readonly logWriter: Pick<WalWriter, 'close'>
  readonly loop: Pick<
    RaftLoop,
    'appliedIndex' | 'follow' | 'hasInput' | 'poke' | 'run' | 'stop' | 'writeDeferred'
  >
  readonly inbox: Pick<PeerInbox, 'expire' | 'isRemoved' | 'isSelfRemoved'>
  readonly catchUp: Pick<WalCatchUp, 'tick'>
  readonly exchange: Pick<SnapshotExchange, 'afterReplacement'>
  readonly compactor: Pick<Compactor, 'poke' | 'stop'>
  readonly maintenance: Pick<BackendMaintenance, 'start'>
  readonly admission: Pick<ProposalAdmission, 'expire'>
  readonly reads: Pick<LinearizableReads, 'areWaiting' | 'failAll' | 'tick'>
  readonly tenants: Pick<TenantRegistry, 'reload'>
  readonly leases: Pick<LeaseKeeper, 'failForwarded' | 'stop' | 'suspendExpiry' | 'tick'>
  readonly deadMembers: Pick<DeadMembers, 'tick'> | undefined
  readonly promoter?: Pick<LearnerPromoter, 'tick'> | undefined
  readonly downgrades: Pick<DowngradeService, 'nextCheckMs' | 'tick'>
  readonly supervisor: Pick<ClusterSupervisor, 'tick'>
  readonly transfer: Pick<LeadershipTransfer, 'abdicate' | 'beforeStop'>
  readonly health: Pick<MemberHealth, 'tick'>
  readonly handover: Pick<LeaderHandover, 'tick'>
  readonly preferred: Pick<PreferredLeader, 'tick'>
  readonly space?: Pick<SpaceMonitor, 'start' | 'stop' | 'tick'> | undefined
  readonly drain: Pick<ShutdownDrain, 'finish'>
  readonly onFatal: (message: string, cause: unknown) => void
}

/**
 * Startup, ticks and graceful shutdown of a member. It has no timer of its own: the owner calls
 * `start`, and then `tick` until the member has stopped.
 */
export class MemberLifecycle {
  readonly #options: MemberLifecycleOptions
  /** Whether this member has been the leader during its shutdown. */
  #hasLed = false
  /** Set while the shutdown transfers leadership: what runs when the transfer has ended. */
  #afterTransfer: (() => void) | undefined
  /** Consecutive ticks without a leader. */
  #leaderlessTicks = 0

  constructor(options: MemberLifecycleOptions) {
    this.#options = options
  }

  /** Whether the member has stopped permanently. */
  get isStopped(): boolean {
    return this.#options.runState.isStopped
  }

  /**
   * Connects to the peers, starts background work, and applies the entries committed before a
   * restart.
   */
  start(): void {
    const { compactor, id: self, inbox, loop, network, tenants, maintenance } = this.#options
    const { state } = this.#options.current
    for (const { id, peerUrls } of state.membership.members()) {
      if (id !== self && !inbox.isRemoved(id)) network.addPeer(id, peerUrls)
    }
    this.#options.space?.start()
    tenants.reload()
    compactor.poke()
    maintenance.start()
    loop.poke()
  }

  /** Called each `tickMs`. */
  tick(): void {
    if (this.#options.runState.isStopped) return
    const { clock, deadMembers, downgrades, inbox, admission, leadership } = this.#options
    const { leases, loop, node, reads, runState, settings, supervisor } = this.#options
    const nowMs = clock.monotonicMs()
    const hasTicked = node.tick()
    if (loop.hasInput) inbox.expire(nowMs)
    // A removed member never campaigns, so it still names a leader that no longer responds to it.
    const hasLeader = leadership.leaderId !== NO_MEMBER && !inbox.isSelfRemoved
    this.#leaderlessTicks = hasLeader ? 0 : this.#leaderlessTicks + 1
    // Before `expire`, which removes the failed proposals from the queue.
    if (runState.isStopping && this.#leaderlessTicks > settings.electionTicks) this.#failRequests()
    admission.expire(nowMs)
    if (reads.areWaiting) reads.tick(nowMs)
    if (leadership.isAwaited) leadership.expire(nowMs)
    leases.tick(nowMs)
    if (leadership.isLeader) supervisor.tick(nowMs)
    if (nowMs >= downgrades.nextCheckMs) downgrades.tick(nowMs)
    if (deadMembers !== undefined) deadMembers.tick(nowMs)
    this.#options.promoter?.tick(nowMs)
    this.#options.space?.tick()
    this.#options.catchUp.tick()
    this.#options.health.tick()
    this.#options.handover.tick(nowMs)
    this.#options.preferred.tick(nowMs)
    if (loop.hasInput) loop.poke()
    else if (hasTicked) loop.follow()
  }

  /**
   * If this member is the only voter, starts an election without waiting for the election timeout.
   */
  campaignWhenAlone(): void {
    const { id, leadership, loop, node, scheduler } = this.#options
    loop.run()
    if (this.#options.runState.isStopped || leadership.leaderId !== NO_MEMBER) return
    if (loop.appliedIndex < node.committed) {
      // The voters are known only once the committed membership changes are applied.
      scheduler.later(APPLY_WAIT_MS, () => this.campaignWhenAlone())
      return
    }
    const { voters } = this.#options.current.confState
    if (voters.length !== 1 || voters[0] !== id) return
    node.campaign()
    loop.poke()
  }

  /** Call this once the member has published its attributes. After a data loss, it votes again. */
  onPublished(): void {
    this.#options.node.reportCaughtUp()
  }

  /** Advances the election timer by `ticks` (`--initial-election-tick-advance`). */
  advanceTicks(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) this.#options.node.tick()
    this.#options.loop.poke()
  }

  /** Call this before `fail`, so that the followers need not wait for the election timeout. */
  abdicate(): void {
    this.#options.transfer.abdicate()
  }

  /** Stops the member at once, because its state is in doubt, and reports the failure. */
  fail(message: string, cause: unknown): void {
    this.#options.onFatal(message, cause)
  }

  /**
   * Call this while the calls in flight are drained before `stop`. Once there has been no leader
   * for an election timeout, the requests that need one fail instead of delaying the shutdown.
   *
   * A leader starts to transfer leadership, and its successor extends every lease. The only voter
   * has no successor, and its clients can no longer connect to renew, so it suspends lease expiry.
   */
  prepareStop(): void {
    const { current, leadership, leases, runState } = this.#options
    if (runState.isStopped) return
    runState.beginStop()
    if (current.state.membership.votingMembers().length < 2) leases.suspendExpiry()
    // A second transfer would cancel one that a client has requested.
    else if (leadership.isLeader && !leadership.isAwaited) this.#transferLeadership(() => undefined)
  }

  /**
   * Shuts down gracefully: transfers leadership if possible, drains in-flight requests, and closes
   * the WAL and the backend. Calls `onDrained` when it applies no further entry, and `done` when
   * all work has stopped. A member that has already stopped calls only `done`.
   */
  stop(done: () => void, onDrained?: () => void): void {
    this.#options.space?.stop()
    if (this.#options.runState.isStopped) {
      done()
      return
    }
    const { drain, leadership } = this.#options
    const finish = (): void =>
      drain.finish(this.#hasLed, () => {
        this.#close(done)
        onDrained?.()
      })
    if (this.#afterTransfer !== undefined) this.#afterTransfer = finish
    else if (this.#hasLed && !leadership.isLeader) finish()
    else this.#transferLeadership(finish)
  }

  /** Closes the backend of a failed member, once its reads and its last batch have ended. */
  closeAfterFailure(done: () => void): void {
    const { compactor, current, exchange, space } = this.#options
    space?.stop()
    compactor.stop()
    exchange.afterReplacement(() => current.state.backend.close(() => done()))
  }

  #transferLeadership(done: () => void): void {
    const { leadership, settings, transfer } = this.#options
    this.#hasLed = leadership.isLeader
    this.#afterTransfer = done
    // A transferee that has not responded within two election timeouts is unlikely to.
    transfer.beforeStop(2 * settings.electionTimeoutMs, () => {
      const next = this.#afterTransfer
      this.#afterTransfer = undefined
      next?.()
    })
  }

  #failRequests(): void {
    this.#options.proposals.failAll('STOPPED')
    this.#options.reads.failAll('STOPPED')
    this.#options.leases.failForwarded()
  }

  #close(done: () => void): void {
    if (this.#options.runState.isStopped) {
      done()
      return
    }
    this.#options.runState.stop()
    const { compactor, leases, log, logWriter, loop } = this.#options
    compactor.stop()
    this.#failRequests()
    leases.stop()
    // Closing the WAL flushes this write, and completes even if the disk fails.
    loop.writeDeferred()
    loop.stop()
    this.#options.current.state.backend.flush(true, (failure) => {
      if (failure !== undefined)
        log.error('failed to flush the backend', { error: failure.message })
      const closeBackend = (): void => this.#options.current.state.backend.close(() => done())
      logWriter.close(() => this.#options.exchange.afterReplacement(closeBackend))
    })
  }
}
