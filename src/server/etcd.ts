import { setMaxListeners } from 'node:events'
import { readFileSync } from 'node:fs'
import type { Registry } from 'prom-client'
import { Metrics } from '../api/ops/metrics.js'
import { checkIsOptions } from '../client/arguments/options.js'
import { toSignal } from '../client/arguments/values.js'
import { anySignal } from '../client/deadline.js'
import { SimpleClient, type SimpleClientOptions } from '../client/simple-client.js'
import type { EtcdSettings } from '../config/etcd-settings.js'
import { type ConfigOutcome, parseServerConfig } from '../config/parse-config.js'
import type { ServerConfig } from '../config/server-config.js'
import { settingsArgv } from '../config/settings-argv.js'
import { detectDefaultHost } from '../config/sources/default-host.js'
import type { Notice } from '../config/sources/notice.js'
import { nodeDisk } from '../platform/fs/disk.js'
import { redactingLog } from '../platform/log/redacting-log.js'
import { installNativeCrc32c } from '../platform/native-crc32c.js'
import { installNativeLatin1 } from '../platform/native-latin1.js'
import type { Clock, Entropy } from '../ports/clock.js'
import type { Log } from '../ports/log.js'
import { disableRuntimeTuning } from '../runtime/tuning.js'
import { identifyDataDirectory } from './datadir/data-directory.js'
import { EtcdServer } from './etcd-server.js'

/** The options of `Etcd.start`: the member's settings, and hooks for the embedding program. */
export interface EtcdOptions extends EtcdSettings {
  /** Receives the server log. Default: nothing is logged. */
  readonly log?: Log | undefined
  /**
   * The registry for this member's metrics. Do not share it between members. Default: a new one.
   */
  readonly registry?: Registry | undefined
  /** The source of time. Default: the system clock. */
  readonly clock?: Clock | undefined
  /** The source of randomness. Default: the system's. */
  readonly entropy?: Entropy | undefined
  /**
   * Called once if the member cannot continue, because its disk failed or it was removed from its
   * cluster. The member then shuts down by itself; `stop()` resolves when it has finished.
   */
  readonly onEnd?: ((reason: 'failed' | 'removed', message: string) => void) | undefined
}

const SILENT: Log = {
  isDebugEnabled: false,
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
}

const readText = (path: string): string => readFileSync(path, 'utf8')
const detectHost = (): string | undefined => detectDefaultHost(readText)

/** Defaults the advertised URLs to the listen URLs. */
function withAdvertised(settings: EtcdSettings): EtcdSettings {
  const reachable = (urls: readonly string[] | undefined): readonly string[] | undefined =>
    urls?.map((url) => url.replace('//0.0.0.0:', () => `//${detectHost() ?? 'localhost'}:`))
  const { listenClientUrls, listenPeerUrls } = settings
  const peerUrls = settings.initialAdvertisePeerUrls ?? reachable(listenPeerUrls)
  return {
    ...settings,
    initialCluster: settings.initialCluster ?? clusterOfOne(settings, peerUrls),
    advertiseClientUrls: settings.advertiseClientUrls ?? reachable(listenClientUrls),
    initialAdvertisePeerUrls: peerUrls,
  }
}

/** The initial cluster of an unnamed member. The flag's default would have a fixed address. */
function clusterOfOne(
  settings: EtcdSettings,
  peerUrls: readonly string[] | undefined,
): readonly string[] | undefined {
  const usesDiscovery = Object.keys(settings).some((name) => name.startsWith('discovery'))
  if (settings.name !== undefined || usesDiscovery) return undefined
  return peerUrls?.map((url) => `default=${url}`)
}

function logNotices(log: Log, notices: readonly Notice[]): void {
  for (const { level, message, fields } of notices)
    log[level === 'fatal' ? 'error' : level](message, fields)
}

/** Why the settings are invalid, in the wording of the `etcd` command. */
function configErrorOf(outcome: Exclude<ConfigOutcome, { kind: 'run' }>): string {
  const { stderr = '' } = outcome
  const logged = outcome.kind === 'refuse' ? outcome.notices.at(-1)?.fields?.error : undefined
  return typeof logged === 'string' ? logged : (stderr.split('\n')[0] ?? '')
}

/** Parses the settings as the `etcd` command parses its flags. Throws if they are invalid. */
function configOf(settings: EtcdSettings, log: Log): ServerConfig {
  const argv = settingsArgv(withAdvertised(settings))
  const outcome = parseServerConfig(argv, {}, (path) => readFileSync(path), detectHost)
  if (outcome.kind !== 'run') throw new Error(configErrorOf(outcome))
  logNotices(log, outcome.notices)
  return outcome.config
}

/**
 * An etcd member embedded in this process. It installs no signal handlers and never exits the
 * process. Several members can run in one process.
 */
export class Etcd {
  readonly #server: EtcdServer
  /** Aborted on stop, to close the clients that `client()` created. */
  readonly #ended = new AbortController()

  private constructor(server: EtcdServer) {
    this.#server = server
    setMaxListeners(0, this.#ended.signal)
  }

  /**
   * Starts a member. Resolves once it is part of its cluster and serves clients. If it rejects,
   * nothing stays open, and you can call it again with the same options.
   */
  static async start(options: EtcdOptions = {}): Promise<Etcd> {
    checkIsOptions('Etcd.start()', options)
    const { log: givenLog, registry, clock, entropy, onEnd, ...settings } = options
    const log = givenLog === undefined ? SILENT : redactingLog(givenLog)
    installNativeCrc32c()
    installNativeLatin1()
    const config = configOf(settings, log)
    if (!config.runtimeTuning) disableRuntimeTuning()
    if (identifyDataDirectory(nodeDisk, config.dataDir, log) === 'proxy')
      throw new Error(`the data directory ${config.dataDir} belongs to a proxy`)
    const server = await EtcdServer.start({
      config,
      log,
      clock,
      entropy,
      metrics: new Metrics(registry),
      onEnd: (reason, message) => onEnd?.(reason, message),
    })
    return new Etcd(server)
  }

  /**
   * Creates an in-process client of this member, which uses no socket. The client is closed when
   * the member stops. Pass `user` and `password` if authentication is enabled.
   */
  client(
    options: Pick<
      SimpleClientOptions,
      'user' | 'password' | 'token' | 'timeoutMs' | 'namespace' | 'signal'
    > = {},
  ): SimpleClient {
    checkIsOptions('client()', options)
    const signal = anySignal(this.#ended.signal, toSignal(options.signal, 'client(): signal'))
    return new SimpleClient({ ...options, signal, transport: this.#server.channel })
  }

  /** The advertised client URLs, with the actual port in place of port 0. */
  get clientUrls(): readonly string[] {
    return this.#server.clientUrls
  }

  /** The first of `clientUrls`. */
  get clientUrl(): string {
    return this.clientUrls[0] ?? ''
  }

  /** The bound `host:port` of every client listener. */
  get clientAddresses(): readonly string[] {
    return this.#server.clientAddresses
  }

  /** The bound `host:port` of every peer listener. */
  get peerAddresses(): readonly string[] {
    return this.#server.peerAddresses
  }

  /**
   * Shuts down gracefully: transfers leadership, drains in-flight requests and frees all resources.
   */
  async stop(): Promise<void> {
    await this.#server.stop()
    this.#ended.abort()
  }

  /** Stops the member at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}
