import { mark } from '../base/buggify.js'
import { type LogIndex, leaseId, nextIndex } from '../base/ids.js'
import type { Applied } from '../core/apply/state-machine.js'
import type { Version } from '../core/membership/cluster-version.js'
import type { SoftState } from '../core/raft/raw-node.js'
import type { V3Request } from '../wire/raft-envelope.js'
import type { Entry, Snapshot } from '../wire/raftpb.js'
import type { AuthEvents } from './auth-events.js'
import { mayTakeRights } from './auth-events.js'
import type { ClusterSupervisor } from './cluster-supervisor.js'
import type { Compactor } from './compactor.js'
import type { CurrentState } from './current-state.js'
import type { Intake } from './intake.js'
import type { LateHeartbeats } from './late-heartbeats.js'
import type { Leadership } from './leadership.js'
import type { LeaseKeeper } from './lease-keeper.js'
import type { MemberEvents } from './member-events.js'
import type { MemberOptions } from './member-options.js'
import type { NoSpaceAlarm } from './quota.js'
import type { RaftLoop } from './raft-loop.js'
import type { Reads } from './reads.js'
import type { ReplicatedState } from './replicated-state.js'
import type { RunState } from './run-state.js'
import type { SnapshotKeeper } from './snapshot-keeper.js'
import type { StoreUpkeep } from './store-upkeep.js'
import type { TenantRegistry } from './tenants/tenant-registry.js'

export interface ReactionsOptions
  extends Pick<
    MemberOptions,
    'clock' | 'endProcess' | 'hub' | 'id' | 'network' | 'node' | 'settings'
  > {
  readonly current: Pick<CurrentState, 'replace' | 'state'>
  readonly runState: Pick<RunState, 'stop'>
  readonly events: MemberEvents
  readonly authEvents: Pick<AuthEvents, 'replaced'>
  readonly leadership: Pick<Leadership, 'expire' | 'isLeader' | 'leaderId' | 'onSoftState'>
  readonly lateHeartbeats: Pick<LateHeartbeats, 'reset'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'poke' | 'stop'>
  readonly snapshots: Pick<SnapshotKeeper, 'cutThrough' | 'maybeSave'>
  readonly compactor: Pick<Compactor, 'poke'>
  readonly upkeep: Pick<StoreUpkeep, 'onApplied'>
  readonly intake: Pick<Intake, 'isHoldingBack' | 'onDemoted' | 'onLeaderChange'>
  readonly reads: Pick<Reads, 'onApplied' | 'onLeaderChange'>
  readonly noSpace: Pick<NoSpaceAlarm, 'raise'>
  readonly tenants: Pick<TenantRegistry, 'active' | 'reload'>
  readonly leases: Pick<LeaseKeeper, 'onDemoted' | 'onRevoked'>
  readonly supervisor: Pick<ClusterSupervisor, 'decideNow'>
}

/** What a member does when another leads, when entries are applied, and with a new state. */
export class Reactions {
  readonly #options: ReactionsOptions
  #hasFailed = false

  constructor(options: ReactionsOptions) {
    this.#options = options
  }

  /**
   * Nothing more can be trusted: no other entry is written, applied or acknowledged. The first
   * failure counts: after a failed write of the log all that wait for it fail too.
   */
  onFatal(message: string, cause?: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    const { endProcess, leadership, loop } = this.#options
    this.#options.runState.stop()
    loop.stop()
    endProcess(message, cause)
    // No tick comes any more: a stop that waits for another leader would wait for ever.
    leadership.expire(Number.POSITIVE_INFINITY)
  }

  onSoftState(soft: SoftState): void {
    const { clock, events, intake, lateHeartbeats, leadership, leases } = this.#options
    const { loop, node, reads } = this.#options
    const { state } = this.#options.current
    const before = leadership.leaderId
    const change = leadership.onSoftState(soft, clock.monotonicMs())
    lateHeartbeats.reset()
    if (change.isOtherLeader) {
      events.leaderChanged(before, soft.lead, node.term)
      reads.onLeaderChange()
      intake.onLeaderChange(clock.monotonicMs())
    }
    if (change.isDemoted) {
      state.lessor.demote()
      leases.onDemoted()
      intake.onDemoted()
    }
    loop.poke()
  }

  /**
   * Once the first entry of its own term is applied, a leader answers for leases. Later entries are
   * empty too where raft refused a change of membership: these give leases no more time.
   */
  onNewTerm(entry: Entry): void {
    const { clock, leadership, node, settings, supervisor } = this.#options
    const { state } = this.#options.current
    if (!leadership.isLeader || entry.term !== node.term || state.lessor.isPrimary) return
    state.lessor.promote(settings.electionTimeoutMs, clock.monotonicMs())
    supervisor.decideNow()
  }

  /** One request of the v3 API was applied. */
  onV3Applied(entry: V3Request, { events: changes, isOverQuota }: Applied): void {
    const { compactor, events, hub, leases, noSpace, supervisor, tenants } = this.#options
    const { alarms, store } = this.#options.current.state
    if (changes.length > 0) {
      hub.notify(store.currentRevision, changes)
      tenants.active?.changed(entry.operation, changes)
    }
    if (entry.operation === 'leaseRevoke') leases.onRevoked(leaseId(entry.request.ID))
    if (entry.operation === 'compaction') {
      if (store.isCompacting) events.compactionScheduled(entry.request.revision)
      compactor.poke()
    }
    if (entry.operation === 'downgradeInfoSet') supervisor.decideNow()
    if (entry.operation === 'alarm') events.alarmApplied(entry.request)
    if (mayTakeRights(entry.operation)) {
      hub.recheck()
      // A tenant is a role.
      tenants.reload(true)
    }
    // Each member says so for itself, leader or not: the others may have room still (as in etcd).
    if (isOverQuota && !alarms.isActive('NOSPACE')) noSpace.raise()
  }

  /**
   * An older etcd that joins from now on would end at what the log says of the cluster's earlier
   * versions. It gets a snapshot in place of these entries.
   */
  onVersionLowered(before: Version, now: Version): void {
    const { events, loop, snapshots } = this.#options
    const { state } = this.#options.current
    events.versionLowered(before, now)
    snapshots.cutThrough(nextIndex(loop.appliedIndex))
    const { downgrade } = state.membership
    if (downgrade.isEnabled) events.readyToDowngrade(downgrade.targetVersion)
  }

  /** All that could be applied now is. */
  onApplied(applied: LogIndex): void {
    const { intake, loop, reads, snapshots, upkeep } = this.#options
    reads.onApplied(applied)
    snapshots.maybeSave(applied, false)
    upkeep.onApplied()
    if (intake.isHoldingBack) loop.poke()
  }

  /** The state of another member has taken the place of ours. */
  onReplaced(state: ReplicatedState, snapshot: Snapshot): void {
    mark('member/snapshot-installed')
    const { authEvents, compactor, events, hub, id: self, network, reads, tenants } = this.#options
    const old = this.#options.current.state
    const before = old.membership.memberIds()
    events.clusterVersionTaken(old.membership.version, state.membership.version)
    state.store.counts.addAll(old.store.counts)
    authEvents.replaced(old.auth, state.auth)
    this.#options.current.replace(state, snapshot.metadata.confState)
    const { membership } = state
    for (const id of before) {
      if (id !== self && membership.member(id) === undefined) network.removePeer(id)
    }
    for (const { id, peerUrls } of membership.members()) {
      if (id !== self) network.addPeer(id, peerUrls)
    }
    tenants.reload(false)
    hub.recheck()
    hub.resync()
    reads.onApplied(snapshot.metadata.index)
    compactor.poke()
  }
}
