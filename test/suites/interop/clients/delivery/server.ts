import type { ChildProcess } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { Authority } from '../../support/certificates.js'
import { type Adapt, Cluster } from '../../support/cluster.js'
import { endingOf, type MemberKind } from '../../support/member-process.js'
import { reverseProxyLocation, startNginx } from '../../support/nginx.js'
import { freePort } from '../../support/ports.js'
import { ProxyProcess } from '../../support/proxy-process.js'
import { untilReady } from '../../support/until.js'
import type { Route } from './clients.js'
import { TESTED_REFERENCE } from './recordings.js'

const FLAGS = ['--bcrypt-cost=4', '--max-txn-ops=2000', '--election-timeout=500']
const IS_ETCD = TESTED_REFERENCE === 'etcd-3.7'

/** One member of the tested server. For v3 it has every route. */
export class Server {
  readonly url: string
  readonly urls: Partial<Record<Route, string>>
  /** The CA of the route `tls`. */
  readonly caFile: string
  readonly #cluster: Cluster
  readonly #nginxes: ChildProcess[] = []
  #proxy: ProxyProcess | undefined

  private constructor(cluster: Cluster, tls: { url: string; caFile: string }) {
    this.#cluster = cluster
    this.url = cluster.endpoints[0] ?? ''
    this.urls = { direct: this.url, tls: tls.url }
    this.caFile = tls.caFile
  }

  static async start(api: 'v2' | 'v3', memoryBytes?: number): Promise<Server> {
    // 3.5 is the last etcd that serves the v2 API.
    const kind: MemberKind = api === 'v2' && IS_ETCD ? 'etcd-3.5' : 'ours'
    const flags = [...FLAGS]
    if (api === 'v2') flags.push('--enable-v2=true')
    if (memoryBytes !== undefined && !IS_ETCD) flags.push(`--memory-limit=${memoryBytes}`)
    const tls = { url: `https://127.0.0.1:${await freePort()}`, caFile: '' }
    const adapt: Adapt = async (options) => {
      const authority = await Authority.create(options.directory)
      const { certFile, keyFile } = await authority.issue('member')
      tls.caFile = authority.caFile
      const listen = `--listen-client-urls=${options.clientUrl},${tls.url}`
      return {
        ...options,
        constantFlags: [listen, `--cert-file=${certFile}`, `--key-file=${keyFile}`],
      }
    }
    const cluster = await Cluster.start({ name: 'delivery', kinds: [kind], flags, adapt })
    const server = new Server(cluster, tls)
    if (api === 'v3') await Promise.all([server.#startProxy(), server.#startNginxes()])
    return server
  }

  /** Ends the member with this signal, and starts it again. The proxies keep running. */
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
    for (const nginx of this.#nginxes) if (nginx.kill()) await endingOf(nginx)
    await this.#proxy?.stop('SIGKILL')
    await this.#cluster.destroy()
  }

  async #startProxy(): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`
    const url = `http://${address}`
    this.urls.proxied = url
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
    await untilReady('the proxy serves', async () => (await fetch(`${url}/health`)).ok)
  }

  async #startNginxes(): Promise<void> {
    for (const [route, directive, listenOptions] of [
      ['nginx', 'proxy_pass', ''],
      ['grpc-pass', 'grpc_pass', 'http2'],
    ] as const) {
      const directory = join(this.#cluster.directory, route)
      mkdirSync(directory)
      const location = reverseProxyLocation(directive, this.url)
      const nginx = await startNginx(directory, location, listenOptions)
      this.#nginxes.push(nginx.process)
      this.urls[route] = nginx.url
      await untilReady(`${route} listens`, () => existsSync(join(directory, 'nginx.pid')))
    }
  }
}
