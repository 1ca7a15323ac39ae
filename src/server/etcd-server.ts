import { Metrics } from '../api/ops/metrics.js'
import { startProfiling } from '../api/ops/pprof-routes.js'
import { LeaderGuard } from '../api/v3/leader-guard.js'
import { SlowestRequests } from '../api/v3/overview/slowest-requests.js'
import { invariant } from '../base/invariant.js'
import { MemoryBudget } from '../base/scheduling/memory-budget.js'
import type { ServerConfig } from '../config/server-config.js'
import { urlTexts } from '../config/urls/server-url.js'
import { promoteWhenCaughtUp } from '../join/promotion.js'
import type { StartPoint } from '../member/compose/start-point.js'
import type { Member } from '../member/member.js'
import type { ClientChannel } from '../net/grpc/client-channel.js'
import { HealthService } from '../net/grpc/health.js'
import { fetchBackendUsage } from '../net/peer/calls/backend-usage.js'
import type { CallOptions } from '../net/peer/calls/cluster-discovery.js'
import type { PeerTransport } from '../net/peer/peer-transport.js'
import { nodeDisk } from '../platform/fs/disk.js'
import { eventLoopScheduler, systemClock, systemEntropy } from '../platform/system.js'
import { sleep } from '../platform/timers.js'
import type { Clock, Entropy } from '../ports/clock.js'
import type { Log } from '../ports/log.js'
import { tuneHeapGrowth } from '../runtime/heap-growth.js'
import { openAuditLog } from './auth/audit-log.js'
import { bootstrapRootAuth } from './auth/root-password.js'
import { createTokens } from './auth/token-provider.js'
import { warnOfUnprotectedV2Keys, withEnabledCallback } from './auth/v2-auth-warning.js'
import { entriesFrom, persistForcedCluster } from './bootstrap/force-new-cluster.js'
import { warnOfForeignDirectory } from './bootstrap/foreign-directory.js'
import {
  directoryOwnerProblem,
  nameToPublish,
  readStoredIdentity,
  warnOfPlainUrls,
} from './bootstrap/member-identity.js'
import { publishMember } from './bootstrap/publish-member.js'
import { ClientPort } from './client-port/client-port.js'
import { createCopyProtection } from './datadir/copy-protection.js'
import { retireDatabase } from './datadir/etcd-database-file.js'
import { Closers } from './lifecycle/closers.js'
import { ServerTimers } from './lifecycle/server-timers.js'
import { withBoundPorts } from './listeners/bound-urls.js'
import { allocateDescriptors } from './listeners/descriptor-budget.js'
import { AutoCompactor } from './maintenance/auto-compactor.js'
import { CorruptionChecker } from './maintenance/corruption-checker.js'
import { NOSPACE_CHECK_MS, NoSpaceDisarmer } from './maintenance/nospace-disarmer.js'
import { feedBudgetMetrics, warnOfRejections } from './memory/budget-metrics.js'
import { releaseMemoryWhenIdle } from './memory/idle-release.js'
import { budgetBytes, cacheSizes, MemoryGuard, memoryLimit } from './memory/memory-limit.js'
import { AppendTraffic } from './metrics/append-traffic.js'
import { MemberOverview } from './overview/member-overview.js'
import { PeerPort } from './peer-port/peer-port.js'
import {
  checkV2Content,
  checkV2ContentBeforeApply,
  maybeDefragment,
} from './startup/before-serving.js'
import { memberFields, startingFields } from './startup/log-fields.js'
import { openData } from './startup/open-data.js'
import { prepareBackend, restoreMember, type StartupContext } from './startup/phases.js'
import { prepareDirectories } from './startup/prepare-directories.js'
import { withSingleMemberHint } from './startup/recovery-hints.js'
import { openMemberBackups } from './startup/start-backups.js'
import { StartupAbort } from './startup/startup-abort.js'
import { assertStateCanRun } from './startup/state-checks.js'
import { watchCertificateExpiry } from './tls/certificate-expiry.js'
import { createIdentities } from './tls/identities.js'
import type { Tracing } from './tracing/start-tracing.js'

/** How long calls in flight may take to finish at shutdown, ms. */
const DRAIN_GRACE_MS = 1000
/**
 * How long a member that has just started waits for a peer connection, and the poll interval, ms.
 */
const PEER_WAIT_MS = 5000
const PEER_POLL_MS = 50

/** Interval at which memory use is sampled, ms. */
const MEMORY_SAMPLE_MS = 250

export interface ServerOptions {
  readonly config: ServerConfig
  readonly log: Log
  /**
   * Called once, before the server stops itself, if the member cannot continue: its disk failed,
   * its state is unreliable, or it was removed.
   */
  readonly onEnd: (reason: 'failed' | 'removed', message: string) => void
  /**
   * If authentication is disabled, it is enabled with this root password before clients are served.
   */
  readonly rootPassword?: string | undefined
  /** Whether the server has the process to itself, and may therefore tune and trim the heap. */
  readonly isAlone?: boolean | undefined
  /** Default: a new instance. */
  readonly metrics?: Metrics | undefined
  /** Default: the system clock and entropy. */
  readonly clock?: Clock | undefined
  readonly entropy?: Entropy | undefined
}

/**
 * The server: a member with its peer port and client port. Startup runs in phases, each of which
 * registers how to close what it opened. Those steps run in reverse order at shutdown, or when a
 * later phase fails.
 */
export class EtcdServer {
  #config: ServerConfig
  readonly #log: Log
  readonly #onEnd: ServerOptions['onEnd']
  readonly #rootPassword: string | undefined
  readonly #isAlone: boolean
  readonly #metrics: Metrics
  readonly #clock: Clock
  readonly #entropy: Entropy
  readonly #health = new HealthService()
  readonly #traffic: AppendTraffic
  readonly #timers = new ServerTimers(eventLoopScheduler)
  readonly #closers: Closers
  readonly #clientPort: ClientPort
  readonly #peerPort: PeerPort
  readonly #memoryBudget: MemoryBudget
  #member: Member | undefined
  /** Undefined if there is no memory limit. */
  #memory: MemoryGuard | undefined
  #isShuttingDown = false
  #stopping: Promise<void> | undefined
  /** Aborts startup, or stops the running server, when the member cannot continue. */
  #abort: (reason: Error) => void = () => undefined

  private constructor(options: ServerOptions) {
    const { config, log } = options
    this.#config = config
    this.#log = log
    this.#onEnd = options.onEnd
    this.#rootPassword = options.rootPassword
    this.#isAlone = options.isAlone ?? false
    this.#metrics = options.metrics ?? new Metrics()
    this.#clock = options.clock ?? systemClock
    this.#entropy = options.entropy ?? systemEntropy
    this.#traffic = new AppendTraffic(this.#clock)
    this.#closers = new Closers(log)
    const [metrics, health, traffic, clock] = [
      this.#metrics,
      this.#health,
      this.#traffic,
      this.#clock,
    ]
    const memoryBudget = new MemoryBudget(budgetBytes(memoryLimit(config.memoryLimitBytes)))
    this.#memoryBudget = memoryBudget
    feedBudgetMetrics(metrics, memoryBudget)
    this.#clientPort = new ClientPort({
      config,
      log,
      metrics,
      health,
      traffic,
      clock,
      memoryBudget,
    })
    this.#peerPort = new PeerPort({ config, log, grpc: () => this.#clientPort.grpc })
  }

  /**
   * Starts the server. Resolves once this member is part of its cluster and serves clients. If it
   * rejects, nothing stays open.
   */
  static async start(options: ServerOptions): Promise<EtcdServer> {
    const server = new EtcdServer(options)
    const startup = new StartupAbort()
    server.#abort = (reason) => {
      server.#isShuttingDown = true
      startup.abort(reason)
    }
    try {
      await server.#start(startup)
      startup.throwIfAborted()
    } catch (error) {
      server.#isShuttingDown = true
      await server.#closers.close()
      throw error
    }
    server.#abort = () => void server.stop()
    return server
  }

  get member(): Member {
    invariant(this.#member !== undefined, 'a server that started has a member')
    return this.#member
  }

  /** An in-process channel to this member's API. */
  get channel(): ClientChannel {
    const { channel } = this.#clientPort
    invariant(channel !== undefined, 'a server that started serves its API')
    return channel
  }

  /** The URLs that this member advertises to clients. */
  get clientUrls(): readonly string[] {
    return urlTexts(this.#config.advertiseClientUrls)
  }

  /** The bound peer addresses. */
  get peerAddresses(): readonly string[] {
    return this.#peerPort.boundAddresses
  }

  /** The bound client addresses, with the actual port in place of port 0. */
  get clientAddresses(): readonly string[] {
    return this.#clientPort.boundAddresses
  }

  /**
   * Shuts down gracefully: transfers leadership, drains in-flight requests and closes everything.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  async #stop(): Promise<void> {
    this.#isShuttingDown = true
    const { name, dataDir, initialAdvertisePeerUrls, advertiseClientUrls } = this.#config
    const fields = {
      name,
      'data-dir': dataDir,
      'advertise-peer-urls': urlTexts(initialAdvertisePeerUrls),
      'advertise-client-urls': urlTexts(advertiseClientUrls),
    }
    this.#health.setStatus('', 'NOT_SERVING')
    this.#log.info('closing etcd server', fields)
    await this.#closers.close()
    this.#log.info('closed etcd server', fields)
  }

  async #start(startup: StartupAbort): Promise<void> {
    // Start before the keys are loaded, so that the heap profile includes them.
    if (this.#config.enablePprof) startProfiling()
    // Invalid options fail startup before anything is modified.
    const tokens = createTokens({
      config: this.#config,
      log: this.#log,
      clock: this.#clock,
      entropy: this.#entropy,
      appliedIndex: () => this.#member?.appliedIndex ?? 0,
    })
    const audit = openAuditLog(this.#config.audit, { log: this.#log, metrics: this.#metrics })
    this.#closers.add('audit log', async () => audit?.flush())
    const tracing = await this.#startTracing()
    // Bind first, so that a port in use fails startup before anything is written or published.
    await this.#bindPorts()
    const config = withBoundPorts(this.#config, {
      clients: this.#clientPort.boundUrls,
      peers: this.#peerPort.boundUrls,
    })
    this.#config = config
    this.#log.info('starting an etcd server', startingFields(config))
    const services = {
      clock: this.#clock,
      timers: this.#timers,
      closers: this.#closers,
      log: this.#log,
    }
    const copyProtection = createCopyProtection(config, services)
    const shared = { config, log: this.#log, metrics: this.#metrics, clock: this.#clock }
    const snapshots = prepareDirectories({ ...shared, disk: copyProtection.disk })
    const identities = await createIdentities(config, this.#log)
    this.#peerPort.open(identities.peer)
    const context: StartupContext = {
      ...shared,
      entropy: this.#entropy,
      traffic: this.#traffic,
      timers: this.#timers,
      closers: this.#closers,
      identities,
      snapshots,
      copyProtection,
      tracer: tracing?.tracer,
      authObserver: withEnabledCallback(tokens, () => {
        this.#clientPort.preparePasswords()
        this.#maybeWarnOfV2()
      }),
      onEnd: (reason, message, cause) => this.#end(reason, message, cause),
      publishBootstrapStatus: (status) => this.#peerPort.publishBootstrapStatus(status),
      peerCallers: () => this.#peerPort.callers.all,
      beforeJoining: () => this.#clientPort.serveMetrics(identities),
      memoryBudget: this.#memoryBudget,
      ...this.#watchMemory(),
    }
    const engines = prepareBackend(context)
    const { start, store } = await openData(context, engines)
    const backups = await openMemberBackups(context, start)
    const slowRequests = new SlowestRequests(() => this.#clock.monotonicMs())
    const hooks = { onEntryApplied: backups?.onEntryApplied, slowest: slowRequests }
    const { member, transport, calls } = await startup.run(() =>
      restoreMember(context, start, store, hooks).catch((error: unknown) => {
        throw withSingleMemberHint(error, start, { disk: nodeDisk, ...config })
      }),
    )
    assertStateCanRun(member, start, config)
    const known = await startup.run(() => readStoredIdentity(member, config))
    const refusal = start.isNew
      ? undefined
      : await startup.run(() => directoryOwnerProblem(known, config, calls))
    if (refusal !== undefined) throw new Error(refusal)
    watchCertificateExpiry(identities, {
      metrics: this.#metrics,
      log: this.#log,
      wallMs: () => this.#clock.wallMs(),
      every: (intervalMs, work) => this.#timers.every(intervalMs, work),
    })
    await startup.run(() => maybeDefragment(member, config, this.#log))
    const checker = new CorruptionChecker({ member, calls, log: this.#log })
    if (config.corruptionChecks.atStart && !start.isNew)
      await startup.run(() => checker.checkAtStart())
    if (start.forcedAfter !== undefined)
      await startup.run(() => this.#leaveOldCluster(member, start))
    // Only after all checks: until this point, etcd can still run on the directory.
    const lastIndex = start.forcedAfter ?? start.storage.lastIndex()
    retireDatabase({ disk: nodeDisk, ...config }, lastIndex, this.#log)
    copyProtection.start()
    const overview = new MemberOverview({
      member,
      transport,
      calls,
      slowRequests,
      metrics: this.#metrics,
      clock: this.#clock,
      timers: this.#timers,
    })
    this.#peerPort.serve(member, transport, this.#metrics, overview)
    const guard = this.#run(member, transport, start)
    // Checked after a delay: the Raft log may add members that the backend does not have yet.
    const check = (): void => {
      warnOfForeignDirectory(member, config, this.#log)
      warnOfPlainUrls(member, config, this.#log)
    }
    if (!start.isNew) this.#timers.later(member.settings.electionTimeoutMs, check)
    backups?.run(member)
    if (config.autoDisarmNoSpace) this.#disarmNoSpaceAutomatically(member, calls)
    checker.run(config.corruptionChecks, this.#timers)
    await this.#clientPort.serveMetrics(identities, member)
    const publication = {
      member,
      name: nameToPublish(known, config, this.#log),
      clientUrls: this.clientUrls,
      log: this.#log,
      isEnding: () => this.#isShuttingDown,
    }
    await startup.run(() => publishMember(publication))
    if (config.join !== undefined && !config.permanentLearners.includes(publication.name)) {
      void promoteWhenCaughtUp({
        member,
        log: this.#log,
        isEnding: () => this.#isShuttingDown,
        sleep,
      })
    }
    checkV2Content(member, config, this.#log, start.snapshot !== undefined)
    const password = this.#rootPassword
    const beforeServing = async (channel: ClientChannel): Promise<void> => {
      if (password === undefined) return
      await startup.run(() =>
        bootstrapRootAuth({
          channel,
          password,
          isEnabled: () => member.auth.isEnabled,
          isLeader: () => member.isLeader,
          log: this.#log,
        }),
      )
    }
    const parts = { member, guard, identities, tokens, audit, tracing, overview, beforeServing }
    await this.#clientPort.serve({ ...parts, memory: this.#memory })
    startup.throwIfAborted()
    if (member.auth.isEnabled) this.#maybeWarnOfV2()
    if (this.#isAlone) {
      const heapRoom = this.#memory?.isSmall === true ? undefined : tuneHeapGrowth()
      releaseMemoryWhenIdle({ member, clock: this.#clock, timers: this.#timers, heapRoom })
    }
    this.#health.setStatus('', 'SERVING')
    this.#log.info('ready to serve client requests')
  }

  /** The last step of `--force-new-cluster`. Every check that can fail startup comes before it. */
  async #leaveOldCluster({ state }: Member, start: StartPoint): Promise<void> {
    const entries = entriesFrom(start.storage, start.storage.firstIndex())
    checkV2ContentBeforeApply(
      { state, entries },
      this.#config,
      this.#log,
      start.snapshot !== undefined,
    )
    await persistForcedCluster(start, this.#log)
  }

  /** Loads the tracing code only if tracing is enabled. */
  async #startTracing(): Promise<Tracing | undefined> {
    const { tracing } = this.#config
    if (tracing === undefined) return undefined
    const { startTracing } = await import('./tracing/start-tracing.js')
    const parts = { clock: this.#clock, log: this.#log, metrics: this.#metrics }
    const started = startTracing(tracing, parts)
    this.#closers.add('traces', started.close)
    return started
  }

  /** Does not warn during WAL replay, when the v2 API is not served yet. */
  #maybeWarnOfV2(): void {
    if (this.#clientPort.isV2Open) warnOfUnprotectedV2Keys(this.#log)
  }

  #watchMemory(): Pick<StartupContext, 'memory' | 'isShortOfMemory' | 'collectBeforeAllocating'> {
    const budget = this.#memoryBudget
    // Startup can fail before a later phase stops the timers.
    this.#closers.add('memory checks', () => this.#timers.close())
    warnOfRejections(budget, this.#log, this.#timers)
    const limitBytes = memoryLimit(this.#config.memoryLimitBytes)
    if (limitBytes === undefined) return { memory: undefined, isShortOfMemory: () => false }
    const guard = new MemoryGuard(limitBytes, this.#log)
    this.#memory = guard
    if (guard.isSmall) budget.onGarbage = (bytes) => guard.recordTraffic(bytes)
    this.#timers.every(MEMORY_SAMPLE_MS, () => {
      guard.sample()
      budget.setPressure(guard.isUnderPressure)
    })
    return {
      memory: cacheSizes(limitBytes),
      isShortOfMemory: (bytes) => guard.shouldReject(bytes),
      collectBeforeAllocating: (bytes) => guard.collectBeforeAllocating(bytes),
    }
  }

  async #bindPorts(): Promise<void> {
    const limits = allocateDescriptors(this.#log)
    this.#closers.add('peer port', () => this.#peerPort.close())
    await this.#peerPort.bind(limits)
    this.#closers.add('client port', async () => {
      await this.#clientPort.drain(DRAIN_GRACE_MS)
      await this.#clientPort.close()
    })
    await this.#clientPort.bind(limits)
  }

  /** Starts the member's Raft loop and timers. */
  #run(member: Member, transport: PeerTransport, start: StartPoint): LeaderGuard {
    const { settings } = member
    const { autoCompaction, initialElectionTickAdvance } = this.#config
    this.#member = member
    // The member needs its timers and peer connections until it has transferred leadership.
    this.#closers.add('member', async () => {
      await this.#clientPort.stopAcceptingCalls()
      await new Promise<void>((resolve) => member.life.stop(resolve))
    })
    this.#timers.every(settings.tickMs, () => member.life.tick())
    const guard = new LeaderGuard(member)
    this.#timers.every(settings.electionTimeoutMs, () => guard.check())
    this.#log.info('starting etcd server', memberFields(member))
    member.life.start()
    this.#timers.later(0, () => member.life.campaignWhenAlone())
    if (!start.isAlone && initialElectionTickAdvance) this.#advanceWhenConnected(member, transport)
    if (autoCompaction.kind !== 'off') {
      const compactor = new AutoCompactor(member, autoCompaction, this.#log)
      this.#closers.add('compaction', () => compactor.stop())
    }
    return guard
  }

  #disarmNoSpaceAutomatically(member: Member, calls: CallOptions): void {
    const disarmer = new NoSpaceDisarmer({
      member,
      clock: this.#clock,
      log: this.#log,
      fetchUsage: (peer) => fetchBackendUsage(peer, calls),
    })
    this.#timers.every(NOSPACE_CHECK_MS, () => void disarmer.check())
  }

  /** Once a restarted member reaches a peer, it waits only one heartbeat before it may campaign. */
  #advanceWhenConnected(member: Member, transport: PeerTransport): void {
    const untilMs = this.#clock.monotonicMs() + PEER_WAIT_MS
    const check = (): void => {
      if (this.#isShuttingDown || this.#clock.monotonicMs() > untilMs) return
      if (transport.activePeers > 0) member.life.advanceTicks(member.settings.electionTicks - 2)
      else this.#timers.later(PEER_POLL_MS, check)
    }
    check()
  }

  #end(reason: 'failed' | 'removed', message: string, cause: unknown): void {
    // A failure during shutdown is logged too, and the shutdown continues.
    if (reason === 'failed') {
      this.#log.error(message, {
        error: cause instanceof Error ? cause.message : String(cause ?? ''),
      })
    }
    if (this.#isShuttingDown) return
    this.#onEnd(reason, message)
    this.#abort(new Error(message, { cause }))
  }
}
