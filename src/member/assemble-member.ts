import { ProposalAdmission } from './admission/proposal-admission.js'
import { NoSpaceAlarm } from './admission/quota.js'
import { AuthEvents } from './apply/auth-events.js'
import { EntryApplier } from './apply/entry-applier.js'
import { PlaintextPasswords } from './apply/plaintext-passwords.js'
import { BackendMaintenance } from './backend/backend-maintenance.js'
import { Compactor } from './backend/compactor.js'
import { WalCatchUp } from './catch-up/wal-catch-up.js'
import { ClusterSupervisor } from './cluster/cluster-supervisor.js'
import { DeadMembers } from './cluster/dead-member-removal.js'
import { DowngradeService } from './cluster/downgrade-service.js'
import { LeadershipTransfer } from './cluster/leadership-transfer.js'
import { LearnerPromoter } from './cluster/learner-promoter.js'
import { MembershipService } from './cluster/membership-service.js'
import { PreferredLeader } from './cluster/preferred-leader.js'
import { CurrentState } from './current-state.js'
import { LeaderHandover } from './health/leader-handover.js'
import { MemberHealth } from './health/member-health.js'
import { SlowDiskDetector } from './health/slow-disk-detector.js'
import { SpaceMonitor } from './health/space-monitor.js'
import { LeaseForwarder } from './lease/lease-forwarder.js'
import { LeaseKeeper } from './lease/lease-keeper.js'
import { LeaseTtlReader } from './lease/lease-ttl-reader.js'
import { LinearizableReads } from './linearizable-reads.js'
import { MemberLifecycle } from './member-lifecycle.js'
import type { MemberOptions } from './member-options.js'
import { LatencyRecorder } from './observe/latency-recorder.js'
import { LogMessages } from './observe/log-messages.js'
import type { OnFatal } from './ports.js'
import { FastFailover } from './raft/fast-failover.js'
import { LateHeartbeats } from './raft/late-heartbeats.js'
import { LeaderPriorities } from './raft/leader-priorities.js'
import { Leadership } from './raft/leadership.js'
import { PeerInbox } from './raft/peer-inbox.js'
import { PendingProposals } from './raft/pending-proposals.js'
import { RaftLoop } from './raft/raft-loop.js'
import { WalWriter } from './raft/wal-writer.js'
import { Reactions } from './reactions.js'
import { RunState } from './run-state.js'
import { ShutdownDrain } from './shutdown-drain.js'
import { SnapshotExchange } from './snapshot/snapshot-exchange.js'
import { Snapshotter } from './snapshot/snapshotter.js'
import { TenantRegistry } from './tenants/tenant-registry.js'

/** The parts that `Member` delegates to. */
export interface MemberParts {
  readonly current: CurrentState
  readonly runState: RunState
  readonly times: LatencyRecorder
  readonly proposals: PendingProposals
  readonly leadership: Leadership
  readonly lateHeartbeats: LateHeartbeats
  readonly loop: RaftLoop
  readonly health: MemberHealth
  readonly space: SpaceMonitor | undefined
  readonly inbox: PeerInbox
  readonly snapshots: Snapshotter
  readonly exchange: SnapshotExchange
  readonly compactor: Compactor
  readonly maintenance: BackendMaintenance
  readonly admission: ProposalAdmission
  readonly reads: LinearizableReads
  readonly noSpace: NoSpaceAlarm
  readonly tenants: TenantRegistry
  readonly leases: LeaseKeeper
  readonly leaseTtls: LeaseTtlReader
  /** Undefined unless `--replace-dead-members-after` is set. */
  readonly deadMembers: DeadMembers | undefined
  readonly members: MembershipService
  readonly downgrades: DowngradeService
  readonly transfer: LeadershipTransfer
  readonly priorities: LeaderPriorities
  readonly preferred: PreferredLeader
  readonly life: MemberLifecycle
}

/**
 * Constructs the parts of a member in dependency order. A part receives only parts that were
 * constructed before it, and reaches later ones through the callbacks written here. No constructor
 * may invoke such a callback.
 */
export function assembleMember(options: MemberOptions): MemberParts {
  const { id, clusterId, settings, node, storage, snapshotIndex, unsavedHardState, hub } = options
  const { clock, scheduler, every, log, wal, network, leaderCalls, requestIds, passwords } = options
  const { installState, stageSnapshot, memoryMonitor, endProcess, onRemoved } = options
  const { completeSnapshot, spoolSnapshotData } = options
  const { observer, authObserver, tracer, onEntryApplied } = options

  // Shared state, logging and metrics.
  const runState = new RunState()
  const current = new CurrentState(options.state, storage.initialState().confState)
  const leadership = new Leadership(node.basicStatus().softState)
  const events = new LogMessages(log, id, settings)
  const authEvents = new AuthEvents(log, authObserver)
  const lateHeartbeats = new LateHeartbeats({ tickMs: settings.tickMs, log })
  const times = new LatencyRecorder({ clock, observer, settings, events })
  const proposals = new PendingProposals((proposal, outcome, nowMs) => {
    admission.onEnded(proposal, nowMs)
    times.ended(proposal, outcome, nowMs)
  })
  const onFatal: OnFatal = (message, cause) => reactions.onFatal(message, cause)

  // Raft.
  const space: SpaceMonitor | undefined =
    options.space &&
    new SpaceMonitor({
      id,
      log,
      node,
      settings,
      wal,
      current,
      leadership,
      space: options.space,
      proposedBytes: () => admission.proposedBytes,
      onSnapshotReleased: (follower) => inbox.snapshotSent(follower, 'failure'),
    })
  const priorities: LeaderPriorities = new LeaderPriorities({
    clock,
    id,
    network,
    node,
    settings,
    current,
    isFit: () => !runState.isDraining && handover.isFitToLead,
  })
  const slowDisk = new SlowDiskDetector({ clock, node, settings, leadership })
  const logWriter = new WalWriter({
    tracer,
    wal,
    current,
    leadership,
    onFatal,
    onWrite: (entries) => slowDisk.onWrite(entries),
  })
  const loop: RaftLoop = new RaftLoop({
    clock,
    id,
    network,
    node,
    onEntryApplied,
    scheduler,
    snapshotIndex,
    storage,
    unsavedHardState,
    leadership,
    lateHeartbeats,
    logWriter,
    space,
    priorities,
    submitInput: () => {
      inbox.submit()
      admission.submit()
      reads.submit()
    },
    onSoftState: (soft) => reactions.onSoftState(soft),
    onReadIndex: (context, index) => reads.onAnswer(context, index),
    sendSnapshot: (message) => {
      if (!space?.holdsSnapshot(message.to)) exchange.send(message)
    },
    installSnapshot: (snapshot, write, done) =>
      exchange.install(completeSnapshot(snapshot), write, done),
    backendKeepsUp: (resume) => maintenance.keepsUp(resume),
    canApply: (entry, resume) => applier.isReady(entry, resume),
    apply: (entry) => applier.apply(entry),
    onApplied: (index) => reactions.onApplied(index),
  })
  const failover = new FastFailover({
    id,
    log,
    network,
    node,
    scheduler,
    settings,
    current,
    runState,
    loop,
    priorities,
  })
  const health = new MemberHealth({
    id,
    log,
    network,
    node,
    settings,
    storage,
    current,
    leadership,
    loop,
    logWriter,
    space,
  })
  const inbox: PeerInbox = new PeerInbox({
    failover,
    clock,
    findDataLoss: options.findDataLoss,
    id,
    log,
    memoryBudget: options.memoryBudget,
    node,
    onRemoved,
    removedAtStart: options.removedAtStart,
    scheduler,
    settings,
    snapshotIndex,
    spoolSnapshotData,
    storage,
    stageSnapshot: (message, body, data) => {
      if (message.snapshot !== undefined) health.onSnapshotOffered(message.snapshot.metadata.index)
      return stageSnapshot(message, body, data)
    },
    wal,
    current,
    runState,
    leadership,
    loop,
    space,
    onFatal,
    onBackendRequest: (request) => exchange.onBackendRequest(request),
    onMessage: (message) => {
      space?.onMessage(message)
      health.onMessage(message)
      priorities.onMessage(message)
      slowDisk.onMessage()
    },
  })

  const { walReader } = options
  const catchUp = new WalCatchUp({
    log,
    node,
    settings,
    storage,
    walReader,
    current,
    runState,
    loop,
  })
  if (settings.catchesUpFromWal) node.useCompactedLog(catchUp)

  // Snapshots and the backend.
  const snapshots = new Snapshotter({
    clock,
    log,
    node,
    scheduler,
    settings,
    snapshotIndex,
    storage,
    wal,
    current,
    runState,
    loop,
    onFatal,
  })
  const exchange = new SnapshotExchange({
    installState,
    log,
    network,
    node,
    wal,
    current,
    runState,
    times,
    logWriter,
    loop,
    inbox,
    snapshots,
    onFatal,
    onReplaced: (state, snapshot) => reactions.onReplaced(state, snapshot),
  })
  const compactor = new Compactor({
    clock,
    log,
    memoryMonitor,
    observer,
    scheduler,
    settings,
    current,
    events,
    exchange,
    space,
    tenantMetrics: () => tenants.active?.figures ?? [],
  })
  const maintenance = new BackendMaintenance({
    clock,
    every,
    log,
    observer,
    settings,
    current,
    runState,
    events,
    loop,
    exchange,
  })

  // Writes and reads.
  const admission: ProposalAdmission = new ProposalAdmission({
    clock,
    id,
    memoryMonitor,
    memoryBudget: options.memoryBudget,
    network,
    node,
    requestIds,
    settings,
    tracer,
    current,
    runState,
    leadership,
    loop,
    proposals,
    snapshots,
    space,
  })
  const reads = new LinearizableReads({
    clock,
    log,
    memoryBudget: options.memoryBudget,
    node,
    requestIds,
    scheduler,
    settings,
    tracer,
    runState,
    leadership,
    loop,
    exchange,
  })
  const noSpace = new NoSpaceAlarm({ id, admission, current })
  const tenants = new TenantRegistry({ clock, scheduler, hub, current, admission })

  // Leases.
  const forwarder: LeaseForwarder = new LeaseForwarder({
    clock,
    leaderCalls,
    scheduler,
    settings,
    current,
    leadership,
    memoryBudget: options.memoryBudget,
    renewLocally: (lease, done) => leases.renew(lease, done),
    timeToLiveLocally: (lease, done) => leaseTtls.timeToLive(lease, false, done),
  })
  const leases = new LeaseKeeper({
    id: options.id,
    clock,
    node,
    settings,
    current,
    leadership,
    loop,
    admission,
    reads,
    forwarder,
  })
  const leaseTtls = new LeaseTtlReader({
    clock,
    node,
    current,
    leadership,
    loop,
    leases,
    reads,
    forwarder,
  })

  // Membership, leadership and the cluster version.
  const deadMembers = settings.replaceDeadAfterMs
    ? new DeadMembers(
        {
          clock,
          id,
          leaderCalls,
          log,
          network,
          settings,
          current,
          runState,
          leadership,
          removeUnless: (isBack, dead, done) => members.removeUnless(isBack, dead, done),
        },
        settings.replaceDeadAfterMs,
      )
    : undefined
  const members = new MembershipService({
    clock,
    id,
    leaderCalls,
    log,
    network,
    node,
    scheduler,
    settings,
    current,
    leadership,
    loop,
    admission,
    leases,
    deadMembers,
  })
  const promoter = settings.autoPromoteLearners
    ? new LearnerPromoter({ log, network, node, settings, current, leadership, members })
    : undefined
  const downgrades = new DowngradeService({
    clock,
    id,
    leaderCalls,
    log,
    network,
    settings,
    current,
    runState,
    leadership,
    admission,
    reads,
  })
  const supervisor = new ClusterSupervisor({
    clock,
    id,
    leaderCalls,
    log,
    network,
    current,
    runState,
    leadership,
    admission,
  })
  const transfer = new LeadershipTransfer({
    clock,
    id,
    log,
    network,
    node,
    current,
    runState,
    leadership,
    loop,
    priorities,
  })
  const handover: LeaderHandover = new LeaderHandover({
    clock,
    id,
    log,
    network,
    node,
    settings,
    storage,
    current,
    leadership,
    health,
    slowDisk,
    space,
    priorities,
    transfer,
  })
  const preferred = new PreferredLeader({
    log,
    network,
    node,
    settings,
    current,
    runState,
    leadership,
    priorities,
    transfer,
  })

  // Applying entries.
  const reactions = new Reactions({
    clock,
    endProcess,
    hub,
    id,
    network,
    node,
    settings,
    current,
    runState,
    events,
    authEvents,
    leadership,
    lateHeartbeats,
    loop,
    snapshots,
    compactor,
    maintenance,
    admission,
    reads,
    noSpace,
    tenants,
    leases,
    supervisor,
  })
  const plainPasswords = new PlaintextPasswords({ log, passwords, scheduler })
  const applier = new EntryApplier({
    clock,
    clusterId,
    id,
    log,
    network,
    node,
    removedAtStart: options.removedAtStart,
    tracer,
    current,
    proposals,
    plainPasswords,
    authEvents,
    times,
    inbox,
    deadMembers,
    reactions,
  })

  // Startup and shutdown.
  const drain = new ShutdownDrain({
    clock,
    scheduler,
    settings,
    runState,
    leadership,
    proposals,
    reads,
    inbox,
  })
  const life = new MemberLifecycle({
    onFatal,
    clock,
    id,
    log,
    network,
    node,
    scheduler,
    settings,
    current,
    runState,
    leadership,
    proposals,
    logWriter,
    loop,
    inbox,
    catchUp,
    exchange,
    compactor,
    maintenance,
    admission,
    reads,
    tenants,
    leases,
    deadMembers,
    promoter,
    downgrades,
    supervisor,
    transfer,
    health,
    handover,
    preferred,
    space,
    drain,
  })

  return {
    current,
    runState,
    times,
    proposals,
    leadership,
    lateHeartbeats,
    loop,
    health,
    space,
    inbox,
    snapshots,
    exchange,
    compactor,
    maintenance,
    admission,
    reads,
    noSpace,
    tenants,
    leases,
    leaseTtls,
    deadMembers,
    members,
    downgrades,
    transfer,
    priorities,
    preferred,
    life,
  }
}
