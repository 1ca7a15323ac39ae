import { mark } from '../base/fault-injection/buggify.js'
import { type LogIndex, leaseId, nextIndex } from '../base/ids.js'
import type { Applied } from '../core/apply/state-machine.js'
import type { Version } from '../core/membership/cluster-version.js'
import type { SoftState } from '../core/raft/raw-node.js'
import type { V3Request } from '../wire/raft-envelope.js'
import type { Entry, Snapshot } from '../wire/raftpb.js'
import type { ProposalAdmission } from './admission/proposal-admission.js'
import type { NoSpaceAlarm } from './admission/quota.js'
import type { AuthEvents } from './apply/auth-events.js'
import { mayRevokePermissions } from './apply/auth-events.js'
import type { BackendMaintenance } from './backend/backend-maintenance.js'
import type { Compactor } from './backend/compactor.js'
import type { ClusterSupervisor } from './cluster/cluster-supervisor.js'
import type { CurrentState } from './current-state.js'
import type { LeaseKeeper } from './lease/lease-keeper.js'
import type { LinearizableReads } from './linearizable-reads.js'
import type { MemberOptions } from './member-options.js'
import type { LogMessages } from './observe/log-messages.js'
import type { LateHeartbeats } from './raft/late-heartbeats.js'
import type { Leadership } from './raft/leadership.js'
import type { RaftLoop } from './raft/raft-loop.js'
import type { ReplicatedState } from './replicated-state.js'
import type { RunState } from './run-state.js'
import type { Snapshotter } from './snapshot/snapshotter.js'
import { changesTenant, type TenantRegistry } from './tenants/tenant-registry.js'

export interface ReactionsOptions
  extends Pick<
    MemberOptions,
    'clock' | 'endProcess' | 'hub' | 'id' | 'network' | 'node' | 'settings'
  > {
  readonly current: Pick<CurrentState, 'replace' | 'state'>
  readonly runState: Pick<RunState, 'stop'>
  readonly events: LogMessages
  readonly authEvents: Pick<AuthEvents, 'replaced'>
  readonly leadership: Pick<Leadership, 'expire' | 'isLeader' | 'leaderId' | 'onSoftState'>
  readonly lateHeartbeats: Pick<LateHeartbeats, 'reset'>
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'poke' | 'stop'>
  readonly snapshots: Pick<Snapshotter, 'cutThrough' | 'maybeSave'>
  readonly compactor: Pick<Compactor, 'poke'>
  readonly maintenance: Pick<BackendMaintenance, 'onApplied'>
  readonly admission: Pick<ProposalAdmission, 'isHoldingBack' | 'onDemoted' | 'onLeaderChange'>
  readonly reads: Pick<LinearizableReads, 'onApplied' | 'onLeaderChange'>
  readonly noSpace: Pick<NoSpaceAlarm, 'raise'>
  readonly tenants: Pick<TenantRegistry, 'active' | 'reload'>
  readonly leases: Pick<LeaseKeeper, 'onDemoted' | 'onRevoked'>
  readonly supervisor: Pick<ClusterSupervisor, 'decideNow'>
}

/**
 * Propagates events to a member's parts: leader changes, applied entries, snapshots, fatal errors.
 */
export class Reactions {
  readonly #options: ReactionsOptions
  #hasFailed = false
  /** The changes of the unfinished entry that the tenants have counted. */
  #countedChanges = 0

  constructor(options: ReactionsOptions) {
    this.#options = options
  }

  /**
   * Stops the member: no further entry is written, applied or acknowledged. Only the first failure
   * is reported, because a failed WAL write also fails every write queued after it.
   */
  onFatal(message: string, cause?: unknown): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    const { endProcess, leadership, loop } = this.#options
    this.#options.runState.stop()
    loop.stop()
    endProcess(message, cause)
    // Ticks have stopped, so a shutdown that waits for a leadership transfer would never time out.
    leadership.expire(Number.POSITIVE_INFINITY)
  }

  onSoftState(soft: SoftState): void {
    const { clock, events, admission, lateHeartbeats, leadership, leases } = this.#options
    const { loop, node, reads } = this.#options
    const { state } = this.#options.current
    const before = leadership.leaderId
    const change = leadership.onSoftState(soft, clock.monotonicMs())
    lateHeartbeats.reset()
    if (change.isOtherLeader) {
      events.leaderChanged(before, soft.lead, node.term)
      reads.onLeaderChange()
      admission.onLeaderChange()
    }
    if (change.isDemoted) {
      state.lessor.demote()
      leases.onDemoted()
      admission.onDemoted()
    }
    loop.poke()
  }

  /**
   * A leader takes over the leases once it has applied the empty first entry of its term. Raft also
   * writes an empty entry for a rejected membership change; that one must not extend the leases.
   */
  onNewTerm(entry: Entry): void {
    const { clock, leadership, node, settings, supervisor } = this.#options
    const { state } = this.#options.current
    if (!leadership.isLeader || entry.term !== node.term || state.lessor.isPrimary) return
    state.lessor.promote(settings.electionTimeoutMs, clock.monotonicMs())
    supervisor.decideNow()
  }

  /** A slice of a v3 request was applied. The usage of tenants follows the key index. */
  onV3Slice(entry: V3Request): void {
    const changes = this.#options.current.state.store.openChanges
    if (changes === undefined) return
    mark('member/entry-sliced')
    this.#options.tenants.active?.changed(entry.operation, changes, this.#countedChanges)
    this.#countedChanges = changes.length
  }

  /** A v3 request was applied. */
  onV3Applied(entry: V3Request, { events: changes, isOverQuota }: Applied): void {
    const { compactor, events, hub, leases, noSpace, supervisor, tenants } = this.#options
    const { alarms, store } = this.#options.current.state
    if (changes.length > 0) {
      hub.notify(store.currentRevision, changes)
      tenants.active?.changed(entry.operation, changes, this.#countedChanges)
      this.#countedChanges = 0
    }
    if (entry.operation === 'leaseRevoke') leases.onRevoked(leaseId(entry.request.ID))
    if (entry.operation === 'compaction') {
      if (store.isCompacting) events.compactionScheduled(entry.request.revision)
      compactor.poke()
    }
    if (entry.operation === 'downgradeInfoSet') supervisor.decideNow()
    if (entry.operation === 'alarm') events.alarmApplied(entry.request)
    if (mayRevokePermissions(entry.operation)) hub.recheck()
    if (changesTenant(entry)) tenants.reload()
    // As in etcd, each member raises its own alarm, leader or not: the others may be within quota.
    if (isOverQuota && !alarms.isActive('NOSPACE')) noSpace.raise()
  }

  /**
   * An older etcd that joins later would crash on the entries that set the earlier, higher cluster
   * version. The Raft log is truncated so that it receives a snapshot instead.
   */
  onVersionLowered(before: Version, now: Version): void {
    const { events, loop, snapshots } = this.#options
    const { state } = this.#options.current
    events.versionLowered(before, now)
    snapshots.cutThrough(nextIndex(loop.appliedIndex))
    const { downgrade } = state.membership
    if (downgrade.isEnabled) events.readyToDowngrade(downgrade.targetVersion)
  }

  /** A batch of entries was applied. */
  onApplied(applied: LogIndex): void {
    const { admission, loop, reads, snapshots, maintenance } = this.#options
    reads.onApplied(applied)
    snapshots.maybeSave(applied, false)
    maintenance.onApplied()
    if (admission.isHoldingBack) loop.poke()
  }

  /** Switches to the state that was restored from a received snapshot. */
  onReplaced(state: ReplicatedState, snapshot: Pick<Snapshot, 'metadata'>): void {
    mark('member/snapshot-installed')
    const { authEvents, compactor, events, hub, id: self, network, reads, tenants } = this.#options
    const old = this.#options.current.state
    this.#countedChanges = 0
    const before = old.membership.memberIds()
    events.clusterVersionRestored(old.membership.version, state.membership.version)
    state.store.counts.addAll(old.store.counts)
    authEvents.replaced(old.auth, state.auth)
    state.v2.continueAuthChanges(old.v2)
    this.#options.current.replace(state, snapshot.metadata.confState)
    const { membership } = state
    for (const id of before) {
      if (id !== self && membership.member(id) === undefined) network.removePeer(id)
    }
    for (const { id, peerUrls } of membership.members()) {
      if (id !== self) network.addPeer(id, peerUrls)
    }
    tenants.reload()
    hub.recheck()
    hub.resync()
    reads.onApplied(snapshot.metadata.index)
    compactor.poke()
  }
}
