import { Metrics } from '../api/ops/metrics.js'
import type { OpsSource } from '../api/ops/ops-routes.js'
import { failureText } from '../base/failure-text.js'
import type { InactiveReason } from '../base/health-state.js'
import { NO_MEMBER } from '../base/ids.js'
import { invariant } from '../base/invariant.js'
import { urlTexts } from '../config/urls/server-url.js'
import type { Member } from '../member/member.js'
import { ClientTable } from '../net/clients/client-table.js'
import type { ClientChannel } from '../net/grpc/client-channel.js'
import { RpcError } from '../net/grpc/rpc-error.js'
import { systemClock } from '../platform/system.js'
import { SERVER_STOPPED } from './client-port/client-port.js'
import { MetricsPort } from './client-port/metrics-port.js'
import { ServerLifecycle, type ServerRun } from './lifecycle/server-lifecycle.js'
import type { StartupAbort } from './lifecycle/startup-abort.js'
import { createEarlyOpsSource } from './metrics/ops-source.js'
import type { LateDamage } from './recovery/findings.js'
import { lateCorruption, lateDamageIn } from './recovery/late-corruption.js'
import { RecoveryError } from './recovery/recovery-error.js'
import { createServerParts, type ServerOptions, type ServerParts } from './run/server-parts.js'
import { startServer } from './run/start-server.js'
import type { OnEnd } from './startup/phases.js'

interface Run extends ServerRun {
  readonly parts: ServerParts
}

/**
 * The server: a member with its peer port and client port. Startup runs in phases, each of which
 * registers how to close what it opened. Those steps run in reverse order at shutdown, or when a
 * later phase fails. If the member finds damage, the server closes everything but the metrics port
 * and starts again in this process, so that recovery repairs it. `ServerState` lists the states.
 */
export class EtcdServer {
  #options: ServerOptions
  readonly #resetMetrics: () => void
  readonly #opsSource: OpsSource
  readonly #clients: ClientTable
  readonly #metricsPort: MetricsPort
  readonly #lifecycle: ServerLifecycle<Run, LateDamage>

  private constructor({ metrics = new Metrics(), ...options }: ServerOptions) {
    const { config, log } = options
    this.#options = { ...options, metrics }
    this.#resetMetrics = metrics.checkpoint()
    const probed = {
      currentMember: () => this.#runningMember(),
      inactiveReason: () => this.#inactiveReason(),
    }
    this.#opsSource = {
      ...createEarlyOpsSource(probed, metrics, log),
      isAuditBlocked: config.audit.blocksOnFailure
        ? () => this.#parts.clientPort.isAuditBlocked
        : undefined,
    }
    const { clock = systemClock } = options
    this.#clients = new ClientTable(() => clock.monotonicMs())
    this.#metricsPort = new MetricsPort({
      config,
      log,
      clients: this.#clients,
      source: this.#opsSource,
    })
    this.#lifecycle = new ServerLifecycle({
      createRun: (abort, damage) => this.#createRun(abort, damage),
      repairableDamageIn: (error) =>
        this.#repairable(error instanceof RecoveryError ? error.cause : error),
      onRepairFailed: (error) => this.#onRepairFailed(error),
      onStopping: () => this.#onStopping(),
      close: () => this.#close(),
    })
  }

  /**
   * Starts the server. Resolves once this member is part of its cluster and serves clients. If it
   * rejects, nothing stays open.
   */
  static async start(options: ServerOptions): Promise<EtcdServer> {
    const server = new EtcdServer(options)
    await server.#lifecycle.start()
    return server
  }

  /**
   * Shuts down gracefully: transfers leadership, drains in-flight requests and closes everything.
   */
  stop(): Promise<void> {
    return this.#lifecycle.stop()
  }

  get #parts(): ServerParts {
    return this.#lifecycle.run.parts
  }

  get member(): Member {
    invariant(this.#parts.member !== undefined, 'a server that started has a member')
    return this.#parts.member
  }

  /** An in-process channel to this member's API. Its calls fail while the member is repaired. */
  readonly channel: ClientChannel = {
    unary: async (...call) => this.#currentChannel().unary(...call),
    stream: (...call) => this.#currentChannel().stream(...call),
  }

  #currentChannel(): ClientChannel {
    const { channel } = this.#parts.clientPort
    if (channel === undefined || !this.#lifecycle.acceptsCalls) throw new RpcError(SERVER_STOPPED)
    return channel
  }

  /** The URLs that this member advertises to clients. */
  get clientUrls(): readonly string[] {
    return urlTexts(this.#parts.config.advertiseClientUrls)
  }

  /** The bound peer addresses. */
  get peerAddresses(): readonly string[] {
    return this.#parts.peerPort.boundAddresses
  }

  /** The bound client and metrics addresses, with the actual port in place of port 0. */
  get clientAddresses(): readonly string[] {
    return [...this.#parts.clientPort.boundAddresses, ...this.#metricsPort.boundAddresses]
  }

  /** Health checks must not read from a member that is being closed. */
  #runningMember(): Member | undefined {
    return this.#parts.abort.isAborted ? undefined : this.#parts.member
  }

  #inactiveReason(): InactiveReason | undefined {
    const { state } = this.#lifecycle
    if (state === 'serving') return undefined
    if (state === 'stopping' || state === 'stopped') return 'stopping'
    if (this.#runningMember()?.leaderId === NO_MEMBER) return 'waiting_for_quorum'
    return state === 'starting' ? 'starting' : 'repairing'
  }

  #createRun(abort: StartupAbort, damage: LateDamage | undefined): Run {
    const parts = createServerParts(this.#options, {
      abort,
      damage,
      clients: this.#clients,
      metricsPort: this.#metricsPort,
      opsSource: this.#opsSource,
      onSelfRepair: () => this.#lifecycle.onSelfRepair(),
      onEnd: (...end) => this.#onMemberEnded(run, ...end),
    })
    const run: Run = {
      parts,
      start: async () => {
        await startServer(parts)
        // A repair resumes this member: on the ports that it has now, and in its present cluster.
        const { clientPort, config, peerPort } = parts
        const bound = { ...clientPort.listenUrls, listenPeerUrls: peerPort.boundUrls }
        const resumed = { ...config, ...bound, forceNewCluster: false }
        this.#options = { ...this.#options, config: resumed }
      },
      close: (isDamaged) => {
        if (isDamaged) {
          parts.clientPort.abort()
          this.#resetMetrics()
        }
        return parts.closers.close(isDamaged)
      },
    }
    return run
  }

  #repairable(cause: unknown): LateDamage | undefined {
    const { autoRepair, forceNewCluster } = this.#options.config
    const mayRepair = autoRepair && !forceNewCluster && this.#lifecycle.state !== 'stopping'
    return mayRepair ? lateDamageIn(cause) : undefined
  }

  #onMemberEnded(run: Run, ...[reason, message, cause]: Parameters<OnEnd>): void {
    if (run !== this.#lifecycle.run) return
    const { config, log, member } = run.parts
    const identity = member && { id: member.id, members: member.membership.members() }
    const corruption = lateCorruption(cause, config, identity)
    const damage = this.#repairable(cause)
    // A failure during shutdown is logged too, and the shutdown continues.
    if (reason === 'failed') {
      const fields = { error: failureText(corruption ?? cause ?? ''), ...corruption?.logFields }
      log.error(message, damage === undefined ? fields : { error: damage.problem })
    }
    this.#lifecycle.fail(run, corruption ?? new Error(message, { cause }), damage, () =>
      this.#options.onEnd(reason, corruption ? `${message}: ${corruption.message}` : message),
    )
  }

  #onRepairFailed(error: unknown): void {
    const message = 'failed to repair this member'
    const coded = error instanceof RecoveryError ? error.logFields : {}
    this.#options.log.error(message, { error: failureText(error), ...coded })
    this.#options.onEnd('failed', `${message}: ${failureText(error)}`)
  }

  #onStopping(): void {
    this.#parts.health.setStatus('', 'NOT_SERVING')
    this.#options.log.info('closing etcd server', this.#logFields())
  }

  async #close(): Promise<void> {
    await this.#metricsPort.close()
    this.#options.log.info('closed etcd server', this.#logFields())
  }

  #logFields(): Readonly<Record<string, unknown>> {
    const { name, dataDir, initialAdvertisePeerUrls, advertiseClientUrls } = this.#parts.config
    return {
      name,
      'data-dir': dataDir,
      'advertise-peer-urls': urlTexts(initialAdvertisePeerUrls),
      'advertise-client-urls': urlTexts(advertiseClientUrls),
    }
  }
}
