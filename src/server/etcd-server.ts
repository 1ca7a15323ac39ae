import { Metrics } from '../api/ops/metrics.js'
import { failureText } from '../base/failure-text.js'
import { InvariantViolation, invariant } from '../base/invariant.js'
import { urlTexts } from '../config/urls/server-url.js'
import type { Member } from '../member/member.js'
import type { ClientChannel } from '../net/grpc/client-channel.js'
import { RpcError } from '../net/grpc/rpc-error.js'
import { SERVER_STOPPED } from './client-port/client-port.js'
import type { LateDamage } from './recovery/findings.js'
import { lateCorruption, lateDamageIn } from './recovery/late-corruption.js'
import { RecoveryError } from './recovery/recovery-error.js'
import { createServerParts, type ServerOptions, type ServerParts } from './run/server-parts.js'
import { startServer } from './run/start-server.js'
import type { OnEnd } from './startup/phases.js'
import { StartupAbort } from './startup/startup-abort.js'

/**
 * The server: a member with its peer port and client port. Startup runs in phases, each of which
 * registers how to close what it opened. Those steps run in reverse order at shutdown, or when a
 * later phase fails. If the member finds damage, the server closes everything and starts again in
 * this process, so that recovery repairs it.
 */
export class EtcdServer {
  #options: ServerOptions
  #parts: ServerParts
  readonly #resetMetrics: () => void
  /** Settles when the current start or repair has ended. */
  #starting: Promise<void> = Promise.resolve()
  #stopping: Promise<void> | undefined
  /** Whether `onEnd` has been called. */
  #hasEnded = false
  /** Defined during a start or a repair. */
  #startup: StartupAbort | undefined

  private constructor({ metrics = new Metrics(), ...options }: ServerOptions) {
    this.#options = { ...options, metrics }
    this.#resetMetrics = metrics.checkpoint()
    this.#parts = this.#createParts(undefined)
  }

  /**
   * Starts the server. Resolves once this member is part of its cluster and serves clients. If it
   * rejects, nothing stays open.
   */
  static async start(options: ServerOptions): Promise<EtcdServer> {
    const server = new EtcdServer(options)
    await server.#start()
    return server
  }

  #createParts(damage: LateDamage | undefined): ServerParts {
    const onEnd: OnEnd = (...end) => {
      if (parts === this.#parts) this.#end(...end)
    }
    const parts = createServerParts(this.#options, onEnd, damage)
    return parts
  }

  /** Starts with the current parts, or first replaces them if they have found `damage`. */
  async #start(damage?: LateDamage): Promise<void> {
    if (damage !== undefined) {
      this.#parts.isShuttingDown = true
      this.#parts.hasFailed = true
      // The read that found the damage is still on the call stack.
      await Promise.resolve()
      this.#parts.clientPort.abort()
      await this.#close()
      if (this.#stopping !== undefined) return
      this.#resetMetrics()
      this.#parts = this.#createParts(damage)
    }
    const startup = new StartupAbort()
    this.#startup = startup
    try {
      await startServer(this.#parts, startup)
      startup.throwIfAborted()
    } catch (error) {
      const found = this.#repairable(error instanceof RecoveryError ? error.cause : error)
      if (found !== undefined) return this.#start(found)
      await this.#close()
      throw error
    }
    this.#startup = undefined
    // A repair resumes this member: on the ports that it has now, and in its present cluster.
    const { clientPort, config, peerPort } = this.#parts
    const bound = { ...clientPort.listenUrls, listenPeerUrls: peerPort.boundUrls }
    this.#options = { ...this.#options, config: { ...config, ...bound, forceNewCluster: false } }
  }

  #close(): Promise<void> {
    this.#parts.isShuttingDown = true
    return this.#parts.closers.close()
  }

  #repairable(cause: unknown): LateDamage | undefined {
    const { autoRepair, forceNewCluster } = this.#options.config
    const mayRepair = autoRepair && !forceNewCluster && this.#stopping === undefined
    return mayRepair ? lateDamageIn(cause) : undefined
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
    if (channel === undefined || this.#parts.hasFailed || this.#startup !== undefined)
      throw new RpcError(SERVER_STOPPED)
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

  /** The bound client addresses, with the actual port in place of port 0. */
  get clientAddresses(): readonly string[] {
    return this.#parts.clientPort.boundAddresses
  }

  /**
   * Shuts down gracefully: transfers leadership, drains in-flight requests and closes everything.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  async #stop(): Promise<void> {
    this.#parts.isShuttingDown = true
    const { name, dataDir, initialAdvertisePeerUrls, advertiseClientUrls } = this.#parts.config
    const fields = {
      name,
      'data-dir': dataDir,
      'advertise-peer-urls': urlTexts(initialAdvertisePeerUrls),
      'advertise-client-urls': urlTexts(advertiseClientUrls),
    }
    this.#parts.health.setStatus('', 'NOT_SERVING')
    this.#parts.log.info('closing etcd server', fields)
    this.#startup?.abort(new Error('the server is shutting down'))
    await this.#starting
    await this.#close()
    this.#parts.log.info('closed etcd server', fields)
  }

  #end(reason: 'failed' | 'removed', message: string, cause: unknown): void {
    const { config, log, member } = this.#parts
    const identity = member && { id: member.id, members: member.membership.members() }
    const corruption = lateCorruption(cause, config, identity)
    const damage = this.#repairable(cause)
    // A failure during shutdown is logged too, and the shutdown continues.
    if (reason === 'failed') {
      const fields = { error: failureText(corruption ?? cause ?? ''), ...corruption?.logFields }
      log.error(message, damage === undefined ? fields : { error: damage.problem })
    }
    if (this.#parts.isShuttingDown) return
    if (damage === undefined) {
      this.#hasEnded = true
      this.#options.onEnd(reason, corruption ? `${message}: ${corruption.message}` : message)
    }
    if (this.#startup !== undefined) {
      this.#parts.isShuttingDown = true
      this.#startup.abort(corruption ?? new Error(message, { cause }))
    } else if (damage === undefined) void this.stop()
    else this.#starting = this.#start(damage).catch((error) => this.#onRepairFailed(message, error))
  }

  #onRepairFailed(message: string, error: unknown): void {
    if (error instanceof InvariantViolation) throw error
    if (this.#stopping !== undefined) return
    const coded = error instanceof RecoveryError ? error.logFields : {}
    this.#parts.log.error(message, { error: failureText(error), ...coded })
    if (!this.#hasEnded) this.#options.onEnd('failed', `${message}: ${failureText(error)}`)
    void this.stop()
  }
}
