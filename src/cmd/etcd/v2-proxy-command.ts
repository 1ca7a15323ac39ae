import type { Socket } from 'node:net'
import { join } from 'node:path'
import { MemoryBudget } from '../../base/scheduling/memory-budget.js'
import type { ServerConfig, TlsConfig } from '../../config/server-config.js'
import { urlTexts } from '../../config/urls/server-url.js'
import { parseMembers } from '../../core/membership/cluster-member.js'
import { makeDurableDirectory } from '../../member/compose/durable-directory.js'
import { fetchMembers } from '../../net/peer/calls/cluster-discovery.js'
import type { DialOptions } from '../../net/peer/http/dial.js'
import { lookupPeer } from '../../platform/dns/resolve-host.js'
import { nodeDisk } from '../../platform/fs/disk.js'
import { systemEntropy } from '../../platform/system.js'
import { connectTls } from '../../platform/tls/connect-tls.js'
import { outgoingTls } from '../../platform/tls/outgoing-tls.js'
import type { Log } from '../../ports/log.js'
import { ClusterFile } from '../../proxy/v2/cluster-file.js'
import { V2Proxy } from '../../proxy/v2/v2-proxy.js'
import { findCluster } from '../../server/bootstrap/discover-cluster.js'
import { pageRulesOf } from '../../server/client-port/access-rules.js'
import { UrlListeners } from '../../server/listeners/url-listeners.js'
import { budgetBytes, memoryLimit } from '../../server/memory/memory-limit.js'
import { SocketBufferGuard } from '../../server/memory/socket-buffer-guard.js'
import { identityOf } from '../../server/tls/identities.js'

/** Sizes the budget of a proxy without a memory limit, which usually shares its host. */
const DEFAULT_MEMORY_LIMIT_BYTES = 512 * 1024 * 1024

/** Timeout for fetching the member list from a peer. */
const MEMBERS_TIMEOUT_MS = 10_000
/** Stands in for "no timeout": the longest delay that a timer supports. */
const NO_LIMIT_MS = 2 ** 31 - 1

interface V2ProxyStart {
  readonly config: ServerConfig
  readonly log: Log
  /**
   * Finds the cluster's peer URLs. Only called if the proxy has none saved from an earlier run. A
   * rejection aborts startup.
   */
  readonly findPeerUrls: () => Promise<readonly string[]>
}

interface RunningV2Proxy {
  readonly addresses: readonly string[]
  stop(): Promise<void>
}

/**
 * The peer URLs from `--initial-cluster`, or of the members registered with the v2 discovery
 * service. Rejects if they cannot be determined.
 */
export async function initialPeerUrls(config: ServerConfig, log: Log): Promise<readonly string[]> {
  const { members, problem } = await findCluster(config, log)
  if (problem !== undefined) throw new Error(`error setting up initial cluster: ${problem}`)
  return [...members.values()].flatMap(urlTexts).sort()
}

/**
 * Dial options for peer or client URLs. With `isAuto`, the servers' certificates are self-signed.
 */
function dialOptions(config: ServerConfig, tls: TlsConfig, isAuto: boolean): DialOptions {
  const options = outgoingTls({
    certFile: tls.clientCertFile || tls.certFile,
    keyFile: tls.clientKeyFile || tls.keyFile,
    trustedCaFile: tls.trustedCaFile,
    skipVerification: isAuto,
    minVersion: config.tlsVersionMin,
    maxVersion: config.tlsVersionMax,
    cipherSuites: config.cipherSuites,
  })
  return {
    lookup: lookupPeer,
    dialTimeoutMs: config.v2Proxy.dialTimeoutMs || NO_LIMIT_MS,
    tlsClientOptions: options,
    connectTls,
  }
}

/** Fetches the members' client URLs through their peer URLs, and keeps the peer URLs on disk. */
class MemberList {
  readonly #file: ClusterFile
  readonly #log: Log
  readonly #dial: DialOptions
  #peerUrls: readonly string[]

  constructor(options: {
    readonly file: ClusterFile
    readonly log: Log
    readonly dial: DialOptions
    readonly peerUrls: readonly string[]
  }) {
    this.#file = options.file
    this.#log = options.log
    this.#dial = options.dial
    this.#peerUrls = options.peerUrls
  }

  /** Empty if no member responds. */
  async clientUrls(): Promise<readonly string[]> {
    const from = this.#peerUrls
    const found = await fetchMembers(
      from,
      { ...this.#dial, timeoutMs: MEMBERS_TIMEOUT_MS },
      ({ address, error }) => this.#log.warn('failed to get cluster response', { address, error }),
    )
    const members = found === undefined ? undefined : parseMembers(found.membersJson)
    if (members === undefined) {
      const error = 'could not retrieve cluster information from the given URLs'
      this.#log.warn('failed to get cluster from remote peers', { 'peer-urls': from, error })
      return []
    }
    this.#save(members.flatMap(({ peerUrls }) => peerUrls).sort())
    return members.flatMap(({ clientUrls }) => clientUrls).sort()
  }

  #save(peerUrls: readonly string[]): void {
    try {
      this.#file.write(peerUrls)
    } catch (error) {
      this.#log.warn('proxy failed to write cluster file', { error: String(error) })
      return
    }
    if (peerUrls.join() !== this.#peerUrls.join())
      this.#log.info('proxy updated peer URLs', { from: this.#peerUrls, to: peerUrls })
    this.#peerUrls = peerUrls
  }
}

async function knownPeerUrls(start: V2ProxyStart, file: ClusterFile): Promise<readonly string[]> {
  const { log } = start
  const kept = file.read()
  if (kept === undefined) {
    const found = await start.findPeerUrls()
    log.info('proxy using peer URLS', { 'peer-urls': found })
    return found
  }
  if (start.config.discovery.kind === 'v2') {
    log.warn(
      'discovery token ignored since the proxy has already been initialized; ' +
        'valid cluster file found',
      { 'cluster-file': file.path },
    )
  }
  const fields = { 'peer-urls': kept, 'cluster-file': file.path }
  log.info('proxy using peer URLS from cluster file', fields)
  return kept
}

/**
 * Starts a v2 proxy on the client URLs, for `--proxy` or when a discovered cluster is already full.
 * Resolves once it is serving; rejects with etcd's error message.
 */
export async function startV2Proxy(start: V2ProxyStart): Promise<RunningV2Proxy> {
  const { config, log } = start
  const { clientTls, peerTls, v2Proxy } = config
  log.info('v2 API proxy starting')
  const directory = join(config.dataDir, 'proxy')
  makeDurableDirectory(nodeDisk, directory)
  const file = new ClusterFile(nodeDisk, directory)
  const isClientTlsEmpty = clientTls.certFile === '' && clientTls.keyFile === ''
  const list = new MemberList({
    file,
    log,
    dial: dialOptions(config, peerTls, peerTls.isAuto),
    peerUrls: await knownPeerUrls(start, file),
  })
  const proxy = new V2Proxy({
    ...v2Proxy,
    mode: v2Proxy.mode === 'readonly' ? 'readonly' : 'on',
    findUrls: () => list.clientUrls(),
    // Without a client certificate, the peer certificate is used for both.
    dial: dialOptions(config, isClientTlsEmpty ? peerTls : clientTls, clientTls.isAuto),
    ...pageRulesOf(config),
    hostWhitelist: config.hostWhitelist,
    memoryBudget: new MemoryBudget(
      budgetBytes(memoryLimit(config.memoryLimitBytes) ?? DEFAULT_MEMORY_LIMIT_BYTES),
    ),
    entropy: systemEntropy,
    log,
  })
  await proxy.start()
  const listeners = await listen(start, directory, proxy)
  const guard = new SocketBufferGuard({ configuredBytes: config.memoryLimitBytes, log })
  guard.start()
  return {
    addresses: listeners.boundAddresses,
    stop: async () => {
      guard.stop()
      listeners.stopAccepting()
      proxy.stop()
      listeners.destroyConnections()
    },
  }
}

async function listen(
  { config, log }: V2ProxyStart,
  directory: string,
  proxy: V2Proxy,
): Promise<UrlListeners> {
  const side = {
    tls: config.clientTls,
    directory: join(directory, 'clientCerts'),
    urls: config.listenClientUrls,
    advertised: config.advertiseClientUrls,
  }
  const identity = await identityOf(config, side, log)
  const listeners = new UrlListeners()
  for (const url of config.listenClientUrls) {
    await listeners.bind([url], { log, side: 'client' })
    log.info('v2 proxy started listening on client requests', { host: url.text })
  }
  const targets = { http1: (socket: Socket) => proxy.handleConnection(socket) }
  listeners.serve({ plain: targets, secure: identity && { identity, targets } })
  return listeners
}
