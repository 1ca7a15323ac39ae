import { failureText } from '../base/failure-text.js'
import { invariant } from '../base/invariant.js'
import { urlTexts } from '../config/urls/server-url.js'
import type { Member } from '../member/member.js'
import type { ClientChannel } from '../net/grpc/client-channel.js'
import { lateCorruption } from './recovery/late-corruption.js'
import { createServerParts, type ServerOptions, type ServerParts } from './run/server-parts.js'
import { startServer } from './run/start-server.js'
import { StartupAbort } from './startup/startup-abort.js'

/**
 * The server: a member with its peer port and client port. Startup runs in phases, each of which
 * registers how to close what it opened. Those steps run in reverse order at shutdown, or when a
 * later phase fails.
 */
export class EtcdServer {
  readonly #parts: ServerParts
  readonly #onEnd: ServerOptions['onEnd']
  #stopping: Promise<void> | undefined
  /** Aborts startup, or stops the running server, when the member cannot continue. */
  #abort: (reason: Error) => void = () => undefined

  private constructor(options: ServerOptions) {
    this.#onEnd = options.onEnd
    this.#parts = createServerParts(options, (reason, message, cause) =>
      this.#end(reason, message, cause),
    )
  }

  /**
   * Starts the server. Resolves once this member is part of its cluster and serves clients. If it
   * rejects, nothing stays open.
   */
  static async start(options: ServerOptions): Promise<EtcdServer> {
    const server = new EtcdServer(options)
    const startup = new StartupAbort()
    server.#abort = (reason) => {
      server.#parts.isShuttingDown = true
      startup.abort(reason)
    }
    try {
      await startServer(server.#parts, startup)
      startup.throwIfAborted()
    } catch (error) {
      server.#parts.isShuttingDown = true
      await server.#parts.closers.close()
      throw error
    }
    server.#abort = () => void server.stop()
    return server
  }

  get member(): Member {
    invariant(this.#parts.member !== undefined, 'a server that started has a member')
    return this.#parts.member
  }

  /** An in-process channel to this member's API. */
  get channel(): ClientChannel {
    const { channel } = this.#parts.clientPort
    invariant(channel !== undefined, 'a server that started serves its API')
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
    await this.#parts.closers.close()
    this.#parts.log.info('closed etcd server', fields)
  }

  #end(reason: 'failed' | 'removed', message: string, cause: unknown): void {
    const { config, log, member } = this.#parts
    const identity = member && { id: member.id, members: member.membership.members() }
    const corruption = lateCorruption(cause, config, identity)
    // A failure during shutdown is logged too, and the shutdown continues.
    if (reason === 'failed')
      log.error(message, {
        error: failureText(corruption ?? cause ?? ''),
        ...corruption?.logFields,
      })
    if (this.#parts.isShuttingDown) return
    this.#onEnd(reason, corruption === undefined ? message : `${message}: ${corruption.message}`)
    this.#abort(corruption ?? new Error(message, { cause }))
  }
}
