import { connect, createServer, type Server, type Socket } from 'node:net'
import { isError } from '../../base/any-realm.js'
import { failureText } from '../../base/failure-text.js'
import { joinHostPort } from '../../base/net/host-port.js'
import { networkErrorText } from '../../net/peer/http/dial.js'
import { lookupAllFamilies } from '../../net/peer/http/host-lookup.js'
import { spareDescriptorCheck } from '../../platform/process/open-files.js'
import { clientSockets } from '../../platform/sockets/client-sockets.js'
import { setInterval } from '../../platform/timers.js'
import type { Entropy } from '../../ports/clock.js'
import type { Log } from '../../ports/log.js'
import { AcceptBatcher } from '../../runtime/accept-batcher.js'
import { enableKeepAlive } from '../../runtime/tcp-keep-alive.js'

/** Maximum concurrent client connections; more are rejected. */
const CONNECTIONS_MAX = 16_384
/** How long a remote may take to accept, ms. */
const DIAL_TIMEOUT_MS = 30_000
/** Default interval for retrying failed remotes, ms. */
const RETRY_DELAY_MS_DEFAULT = 5 * 60 * 1000
/** If weighted remotes exist, those without a weight get one in this many connections. */
const UNWEIGHTED_ODDS = 100

/** A destination of connections, with the fields of an SRV record. */
export interface TcpRemote {
  readonly host: string
  readonly port: number
  /** Only remotes of the lowest priority that is reachable are used. */
  readonly priority: number
  /** Share of connections among remotes of equal priority; 0 = round-robin. */
  readonly weight: number
}

interface TcpProxyOptions {
  readonly remotes: readonly TcpRemote[]
  /** Interval for retrying failed remotes, ms; 0 = five minutes. */
  readonly retryDelayMs: number
  /** The delay as the operator wrote it, for log messages. */
  readonly retryDelayText: string
  readonly entropy: Entropy
  readonly log: Log
}

interface Remote extends TcpRemote {
  readonly address: string
  isActive: boolean
}

function dial({ host, port }: TcpRemote): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const lookup = lookupAllFamilies()
    const socket = connect({ host, port, lookup, allowHalfOpen: true, noDelay: true })
    socket.setTimeout(DIAL_TIMEOUT_MS, () => socket.destroy(new Error('i/o timeout')))
    socket.on('error', reject)
    socket.once('connect', () => {
      socket.setTimeout(0)
      resolve(socket)
    })
  })
}

/** Pipes bytes both ways until both sides have closed, or one of them fails. */
function join(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    enableKeepAlive(from)
    from.on('error', () => to.destroy())
    from.once('close', () => to.destroySoon())
    from.pipe(to)
  }
}

/** A TCP proxy (`etcd gateway`). It does not inspect the traffic. */
export class TcpProxy {
  readonly server: Server
  readonly #options: TcpProxyOptions
  readonly #batcher: AcceptBatcher
  readonly #remotes: readonly Remote[]
  readonly #open = new Set<Socket>()
  #roundRobin = 0
  #timer: NodeJS.Timeout | undefined

  constructor(options: TcpProxyOptions) {
    this.#options = options
    this.#remotes = options.remotes.map((remote) => ({
      ...remote,
      address: joinHostPort(remote.host, remote.port),
      isActive: true,
    }))
    this.server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true })
    this.server.maxConnections = CONNECTIONS_MAX
    this.#batcher = new AcceptBatcher(this.server, spareDescriptorCheck(this.server))
    this.server.on('connection', (socket) => {
      this.#serve(socket).catch((error: unknown) => {
        options.log.error('failed to forward a connection', { error: failureText(error) })
        socket.destroy()
      })
    })
  }

  /** Starts to check failed remotes. The caller makes the server listen. */
  start(): void {
    const endpoints = this.#remotes.map(({ address }) => address)
    this.#options.log.info('ready to proxy client requests', { endpoints })
    const everyMs = this.#options.retryDelayMs || RETRY_DELAY_MS_DEFAULT
    this.#timer = setInterval(() => this.#retryFailed(), everyMs)
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#batcher.closeDuplicates()
    this.server.close()
    for (const socket of this.#open) socket.destroy()
  }

  /** The next remote by priority, weight and round-robin. Active ones come first. */
  pick(): TcpRemote | undefined {
    return this.#pick(this.#remotes)
  }

  #pick(remotes: readonly Remote[]): Remote | undefined {
    const active = remotes.filter(({ isActive }) => isActive)
    const candidates = active.length > 0 ? active : remotes
    const priority = Math.min(...candidates.map((remote) => remote.priority))
    const best = candidates.filter((remote) => remote.priority === priority)
    const weighted = best.filter(({ weight }) => weight > 0)
    const others = best.filter(({ weight }) => weight === 0)
    const { entropy } = this.#options
    const picksUnweighted =
      others.length > 0 && weighted.length > 0 && entropy.below(UNWEIGHTED_ODDS) === 1
    if (weighted.length === 0 || picksUnweighted) {
      const picked = others[this.#roundRobin % others.length]
      this.#roundRobin += 1
      return picked
    }
    let point = entropy.below(weighted.reduce((sum, { weight }) => sum + weight, 0))
    return weighted.find(({ weight }) => {
      point -= weight
      return point < 0
    })
  }

  async #serve(client: Socket): Promise<void> {
    this.#open.add(client)
    clientSockets.add(client)
    client.once('close', () => {
      this.#open.delete(client)
      clientSockets.delete(client)
    })
    client.on('error', () => client.destroy())
    const untried = new Set(this.#remotes)
    while (!client.destroyed) {
      const remote = this.#pick([...untried])
      if (remote === undefined) break
      untried.delete(remote)
      try {
        const upstream = await dial(remote)
        this.#activate(remote)
        if (client.destroyed) upstream.destroy()
        else join(client, upstream)
        return
      } catch (error) {
        this.#deactivate(remote, error)
      }
    }
    client.destroy()
  }

  #activate(remote: Remote): void {
    if (remote.isActive) return
    remote.isActive = true
    this.#options.log.info('activated', { address: remote.address })
  }

  #deactivate(remote: Remote, error: unknown): void {
    if (!remote.isActive) return
    remote.isActive = false
    this.#options.log.warn('deactivated endpoint', {
      address: remote.address,
      interval: this.#options.retryDelayText,
      error: networkErrorText(isError(error) ? error : new Error(String(error))),
    })
  }

  #retryFailed(): void {
    for (const remote of this.#remotes) if (!remote.isActive) void this.#retry(remote)
  }

  async #retry(remote: Remote): Promise<void> {
    const { log, retryDelayText } = this.#options
    try {
      const socket = await dial(remote)
      socket.destroy()
      this.#activate(remote)
    } catch (error) {
      log.warn('failed to activate endpoint (stay inactive for another interval)', {
        address: remote.address,
        interval: retryDelayText,
        error: networkErrorText(isError(error) ? error : new Error(String(error))),
      })
    }
  }
}
