import { NO_MEMBER } from '../base/ids.js'
import type { ClusterSupervisor } from './cluster-supervisor.js'
import type { Compactor } from './compactor.js'
import type { CurrentState } from './current-state.js'
import type { DeadMembers } from './dead-member-removal.js'
import type { DowngradeService } from './downgrade-service.js'
import type { Floods } from './floods.js'
import type { Intake } from './intake.js'
import type { LastRequests } from './last-requests.js'
import type { Leadership } from './leadership.js'
import type { LeadershipTransfer } from './leadership-transfer.js'
import type { LeaseKeeper } from './lease-keeper.js'
import type { LogWriter } from './log-writer.js'
import type { MemberOptions } from './member-options.js'
import type { PeerInbox } from './peer-inbox.js'
import type { Proposals } from './proposals.js'
import type { RaftLoop } from './raft-loop.js'
import type { Reads } from './reads.js'
import type { RunState } from './run-state.js'
import type { SnapshotExchange } from './snapshot-exchange.js'
import type { StoreUpkeep } from './store-upkeep.js'
import type { TenantRegistry } from './tenants/tenant-registry.js'

/** Between two looks whether what was committed before a restart is applied, ms. */
const APPLY_WAIT_MS = 5

export interface MemberLifeOptions
  extends Pick<
    MemberOptions,
    'clock' | 'id' | 'log' | 'network' | 'node' | 'scheduler' | 'settings'
  > {
  readonly current: Pick<CurrentState, 'confState' | 'state'>
  readonly runState: Pick<RunState, 'isStopped' | 'stop'>
  readonly leadership: Pick<Leadership, 'expire' | 'isAwaited' | 'isLeader' | 'leaderId'>
  readonly proposals: Pick<Proposals, 'failAll'>
  readonly logWriter: Pick<LogWriter, 'close'>
  readonly loop: Pick<
    RaftLoop,
    'appliedIndex' | 'follow' | 'hasInput' | 'poke' | 'run' | 'stop' | 'writeDeferred'
  >
  readonly inbox: Pick<PeerInbox, 'expire'>
  readonly exchange: Pick<SnapshotExchange, 'afterReplacement'>
  readonly compactor: Pick<Compactor, 'poke' | 'stop'>
  readonly upkeep: Pick<StoreUpkeep, 'start'>
  readonly floods: Pick<Floods, 'failAll'>
  readonly intake: Pick<Intake, 'expire'>
  readonly reads: Pick<Reads, 'areWaiting' | 'failAll' | 'tick'>
  readonly tenants: Pick<TenantRegistry, 'reload'>
  readonly leases: Pick<LeaseKeeper, 'onDemoted' | 'tick'>
  readonly deadMembers: Pick<DeadMembers, 'tick'> | undefined
  readonly downgrades: Pick<DowngradeService, 'nextCheckMs' | 'tick'>
  readonly supervisor: Pick<ClusterSupervisor, 'tick'>
  readonly transfer: Pick<LeadershipTransfer, 'beforeStop'>
  readonly lastRequests: Pick<LastRequests, 'finish'>
}

/**
 * How a member begins, goes on and ends. It has no clock: its owner starts it, and calls `tick`
 * until it has stopped. On the way there it is ending: it takes nothing new, and finishes what is
 * under way.
 */
export class MemberLife {
  readonly #options: MemberLifeOptions

  constructor(options: MemberLifeOptions) {
    this.#options = options
  }

  /** Whether the member has stopped for good. */
  get isStopped(): boolean {
    return this.#options.runState.isStopped
  }

  /** First steps after the parts are in place: peers, and what was committed before the restart. */
  start(): void {
    const { compactor, id: self, loop, network, tenants, upkeep } = this.#options
    const { state } = this.#options.current
    for (const { id, peerUrls } of state.membership.members()) {
      if (id !== self) network.addPeer(id, peerUrls)
    }
    tenants.reload(true)
    compactor.poke()
    upkeep.start()
    loop.poke()
  }

  /** Called each `tickMs`. */
  tick(): void {
    if (this.#options.runState.isStopped) return
    const { clock, deadMembers, downgrades, inbox, intake, leadership } = this.#options
    const { leases, loop, node, reads, supervisor } = this.#options
    const nowMs = clock.monotonicMs()
    const hasTicked = node.tick()
    if (loop.hasInput) inbox.expire(nowMs)
    intake.expire(nowMs)
    if (reads.areWaiting) reads.tick(nowMs)
    if (leadership.isAwaited) leadership.expire(nowMs)
    leases.tick(nowMs)
    if (leadership.isLeader) supervisor.tick(nowMs)
    if (nowMs >= downgrades.nextCheckMs) downgrades.tick(nowMs)
    if (deadMembers !== undefined) deadMembers.tick(nowMs)
    if (loop.hasInput) loop.poke()
    else if (hasTicked) loop.follow()
  }

  /** Starts an election at once instead of waiting for the timeout, if no one else could vote. */
  campaignWhenAlone(): void {
    const { id, leadership, loop, node, scheduler } = this.#options
    loop.run()
    if (this.#options.runState.isStopped || leadership.leaderId !== NO_MEMBER) return
    if (loop.appliedIndex < node.committed) {
      // Who may vote is known once the changes of membership in the log are applied.
      scheduler.later(APPLY_WAIT_MS, () => this.campaignWhenAlone())
      return
    }
    const { voters } = this.#options.current.confState
    if (voters.length !== 1 || voters[0] !== id) return
    node.campaign()
    loop.poke()
  }

  /** Lets `ticks` of the election timeout pass at once (`--initial-election-tick-advance`). */
  advanceTicks(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) this.#options.node.tick()
    this.#options.loop.poke()
  }

  /**
   * Hands leadership over where it can, finishes what it was asked for, then ends everything;
   * `done` when nothing of it runs any more.
   */
  stop(done: () => void): void {
    if (this.#options.runState.isStopped) {
      done()
      return
    }
    const { lastRequests, leadership, settings, transfer } = this.#options
    // A transferee that does not answer within two elections will not.
    const withinMs = 2 * settings.electionTimeoutMs
    const hasLed = leadership.isLeader
    transfer.beforeStop(withinMs, () => lastRequests.finish(hasLed, () => this.#end(done)))
  }

  #end(done: () => void): void {
    if (this.#options.runState.isStopped) {
      done()
      return
    }
    this.#options.runState.stop()
    const { compactor, floods, leases, log, logWriter, loop, proposals, reads } = this.#options
    compactor.stop()
    floods.failAll('STOPPED')
    proposals.failAll('STOPPED')
    reads.failAll('STOPPED')
    leases.onDemoted()
    // Closing the log flushes it, and completes even when the disk fails.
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
