import { NO_MEMBER } from '../base/ids.js'
import type { MemberAssembly } from './member-assembly.js'
import { followTenants } from './tenants/tenants.js'

/** Between two looks whether what was committed before a restart is applied, ms. */
const APPLY_WAIT_MS = 5

/**
 * How a member begins, goes on and ends. It has no clock: its owner starts it, and calls `tick`
 * until it has stopped. On the way there it is ending: it takes nothing new, and finishes what is
 * under way.
 */
export class MemberLife {
  readonly #member: MemberAssembly

  constructor(member: MemberAssembly) {
    this.#member = member
  }

  /** Whether the member has stopped for good. */
  get isStopped(): boolean {
    return this.#member.isStopped
  }

  /** First steps after the parts are in place: peers, and what was committed before the restart. */
  start(): void {
    const { compactor, id: self, loop, network, state, upkeep } = this.#member
    for (const { id, peerUrls } of state.membership.members()) {
      if (id !== self) network.addPeer(id, peerUrls)
    }
    followTenants(this.#member, true)
    compactor.poke()
    upkeep.start()
    loop.poke()
  }

  /** Called each `tickMs`. */
  tick(): void {
    if (this.#member.isStopped) return
    const { clock, deadMembers, downgrades, inbox, intake, leadership } = this.#member
    const { leases, loop, node, reads, supervisor } = this.#member
    const nowMs = clock.monotonicMs()
    const hasTicked = node.tick()
    if (this.#member.hasInput) inbox.expire(nowMs)
    intake.expire(nowMs)
    if (reads.areWaiting) reads.tick(nowMs)
    if (leadership.isAwaited) leadership.expire(nowMs)
    leases.tick(nowMs)
    if (leadership.isLeader) supervisor.tick(nowMs)
    if (nowMs >= downgrades.nextCheckMs) downgrades.tick(nowMs)
    if (deadMembers !== undefined) deadMembers.tick(nowMs)
    if (this.#member.hasInput) loop.poke()
    else if (hasTicked) loop.follow()
  }

  /** Starts an election at once instead of waiting for the timeout, if no one else could vote. */
  campaignWhenAlone(): void {
    const { id, leadership, loop, node, scheduler } = this.#member
    loop.run()
    if (this.#member.isStopped || leadership.leaderId !== NO_MEMBER) return
    if (loop.appliedIndex < node.committed) {
      // Who may vote is known once the changes of membership in the log are applied.
      scheduler.later(APPLY_WAIT_MS, () => this.campaignWhenAlone())
      return
    }
    const { voters } = this.#member.confState
    if (voters.length !== 1 || voters[0] !== id) return
    node.campaign()
    loop.poke()
  }

  /** Lets `ticks` of the election timeout pass at once (`--initial-election-tick-advance`). */
  advanceTicks(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) this.#member.node.tick()
    this.#member.loop.poke()
  }

  /**
   * Hands leadership over where it can, finishes what it was asked for, then ends everything;
   * `done` when nothing of it runs any more.
   */
  stop(done: () => void): void {
    if (this.#member.isStopped) {
      done()
      return
    }
    const { lastRequests, leadership, settings, transfer } = this.#member
    // A transferee that does not answer within two elections will not.
    const withinMs = 2 * settings.electionTimeoutMs
    const hasLed = leadership.isLeader
    transfer.beforeStop(withinMs, () => lastRequests.finish(hasLed, () => this.#end(done)))
  }

  #end(done: () => void): void {
    if (this.#member.isStopped) {
      done()
      return
    }
    this.#member.isStopped = true
    const { compactor, floods, leases, log, logWriter, loop, proposals, reads } = this.#member
    compactor.stop()
    floods.failAll('STOPPED')
    proposals.failAll('STOPPED')
    reads.failAll('STOPPED')
    leases.onDemoted()
    // Closing the log flushes it, and completes even when the disk fails.
    loop.writeDeferred()
    loop.stop()
    this.#member.state.backend.flush(true, (failure) => {
      if (failure !== undefined)
        log.error('failed to flush the backend', { error: failure.message })
      const closeBackend = (): void => this.#member.state.backend.close(() => done())
      logWriter.close(() => this.#member.exchange.afterReplacement(closeBackend))
    })
  }
}
