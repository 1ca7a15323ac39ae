import { Cluster } from '../../support/cluster.js'
import type { MemberKind } from '../../support/member-process.js'
import { freePort } from '../../support/ports.js'
import { ProxyProcess } from '../../support/proxy-process.js'
import { untilReady } from '../../support/until.js'
import { TESTED_REFERENCE } from './recordings.js'

const FLAGS = ['--bcrypt-cost=4', '--max-txn-ops=2000', '--election-timeout=500']
const IS_ETCD = TESTED_REFERENCE === 'etcd-3.7'

/** One member of the tested server. For v3 it has a gRPC proxy. */
export class Server {
  readonly url: string
  proxyUrl = ''
  readonly #cluster: Cluster
  #proxy: ProxyProcess | undefined

  private constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.url = cluster.endpoints[0] ?? ''
  }

  static async start(api: 'v2' | 'v3', memoryBytes?: number): Promise<Server> {
    // 3.5 is the last etcd that serves the v2 API.
    const kind: MemberKind = api === 'v2' && IS_ETCD ? 'etcd-3.5' : 'ours'
    const flags = [...FLAGS]
    if (api === 'v2') flags.push('--enable-v2=true')
    if (memoryBytes !== undefined && !IS_ETCD) flags.push(`--memory-limit=${memoryBytes}`)
    const server = new Server(await Cluster.start({ name: 'delivery', kinds: [kind], flags }))
    if (api === 'v3') await server.#startProxy()
    return server
  }

  /** Ends the member with this signal, and starts it again. The proxy keeps running. */
  async restart(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    for (const member of this.#cluster.members) {
      await (signal === 'SIGTERM' ? member.stop() : member.kill())
      member.start()
    }
    await this.#cluster.healthy()
  }

  logs(): string {
    return `${this.#cluster.logs(2000)}\n--- proxy\n${this.#proxy?.log().slice(-2000) ?? ''}`
  }

  async stop(): Promise<void> {
    await this.#proxy?.stop('SIGKILL')
    await this.#cluster.destroy()
  }

  async #startProxy(): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`
    this.proxyUrl = `http://${address}`
    this.#proxy = new ProxyProcess({
      kind: 'ours',
      name: 'proxy',
      directory: this.#cluster.directory,
      args: [
        ...['grpc-proxy', 'start', `--endpoints=${this.url}`],
        ...[`--listen-addr=${address}`, `--advertise-client-url=${address}`],
      ],
    })
    this.#proxy.start()
    await untilReady('the proxy serves', async () => (await fetch(`${this.proxyUrl}/health`)).ok)
  }
}
