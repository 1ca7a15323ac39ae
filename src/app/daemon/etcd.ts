import { setMaxListeners } from 'node:events'
import { readFileSync } from 'node:fs'
import type { Registry } from 'prom-client'
import { Metrics } from '../../api/ops/metrics.js'
import { SimpleClient, type SimpleClientOptions } from '../../client/simple-client.js'
import { nodeDisk } from '../../platform/disk.js'
import { installNativeLatin1 } from '../../platform/native-latin1.js'
import type { Clock, Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { detectDefaultHost } from '../config/default-host.js'
import type { EtcdSettings } from '../config/etcd-settings.js'
import type { Notice } from '../config/notice.js'
import { type ConfigOutcome, parseServerConfig } from '../config/parse-config.js'
import type { ServerConfig } from '../config/server-config.js'
import { settingsArgv } from '../config/settings-argv.js'
import { identifyDataDirectory } from './data-directory.js'
import { EtcdServer } from './etcd-server.js'

/** The settings of a member, and what it takes from the program that it runs in. */
export interface EtcdOptions extends EtcdSettings {
  /** Default: nothing is logged. */
  readonly log?: Log | undefined
  /** Gets the member's metrics, of one member only. Default: a registry of its own. */
  readonly registry?: Registry | undefined
  /** Default: the system's. */
  readonly clock?: Clock | undefined
  /** Default: the system's. */
  readonly entropy?: Entropy | undefined
  /**
   * The member cannot go on: its disk failed, or it was removed from its cluster. Called once. The
   * member then stops by itself; `stop` resolves when it has.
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

/** What is listened on is advertised, where nothing else is said. */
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

/** The cluster of a member without a name: by default its address would be a fixed one. */
function clusterOfOne(
  settings: EtcdSettings,
  peerUrls: readonly string[] | undefined,
): readonly string[] | undefined {
  const isFoundElsewhere = Object.keys(settings).some((name) => name.startsWith('discovery'))
  if (settings.name !== undefined || isFoundElsewhere) return undefined
  return peerUrls?.map((url) => `default=${url}`)
}

function logNotices(log: Log, notices: readonly Notice[]): void {
  for (const { level, message, fields } of notices)
    log[level === 'fatal' ? 'error' : level](message, fields)
}

/** Why the settings were refused, in the words of the command. */
function refusalOf(outcome: Exclude<ConfigOutcome, { kind: 'run' }>): string {
  const { stderr = '' } = outcome
  const said = outcome.kind === 'refuse' ? outcome.notices.at(-1)?.fields?.error : undefined
  return typeof said === 'string' ? said : (stderr.split('\n')[0] ?? '')
}

/** Reads the settings as the command reads its flags. Throws when they are refused. */
function configOf(settings: EtcdSettings, log: Log): ServerConfig {
  const argv = settingsArgv(withAdvertised(settings))
  const outcome = parseServerConfig(argv, {}, (path) => readFileSync(path), detectHost)
  if (outcome.kind !== 'run') throw new Error(refusalOf(outcome))
  logNotices(log, outcome.notices)
  return outcome.config
}

/**
 * A member of an etcd cluster inside this process. It installs no signal handler, never ends the
 * process, and several can run beside each other.
 */
export class Etcd {
  readonly #server: EtcdServer
  /** Closes the clients that were made here. */
  readonly #ended = new AbortController()

  private constructor(server: EtcdServer) {
    this.#server = server
    setMaxListeners(0, this.#ended.signal)
  }

  /**
   * Starts a member; resolves once it is part of its cluster and serves clients. When it rejects,
   * nothing stays open, and the same can be started again.
   */
  static async start(options: EtcdOptions = {}): Promise<Etcd> {
    const { log = SILENT, registry, clock, entropy, onEnd, ...settings } = options
    installNativeLatin1()
    const config = configOf(settings, log)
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
   * A client of this member that needs no network. It ends with the member. `user` and `password`
   * where the cluster asks for them.
   */
  client(options: Pick<SimpleClientOptions, 'user' | 'password' | 'timeoutMs'> = {}): SimpleClient {
    const { signal } = this.#ended
    return new SimpleClient({ ...options, signal, transport: this.#server.channel })
  }

  /** Where clients reach this member: what it advertises, with the ports that it really has. */
  get clientUrls(): readonly string[] {
    return this.#server.clientUrls
  }

  /** The first of `clientUrls`. */
  get clientUrl(): string {
    return this.clientUrls[0] ?? ''
  }

  /** `host:port` of every socket that clients connect to, as bound. */
  get clientAddresses(): readonly string[] {
    return this.#server.clientAddresses
  }

  /** `host:port` of every socket that other members connect to, as bound. */
  get peerAddresses(): readonly string[] {
    return this.#server.peerAddresses
  }

  /** Hands leadership over, finishes what is under way, and frees everything. */
  async stop(): Promise<void> {
    await this.#server.stop()
    this.#ended.abort()
  }
}
