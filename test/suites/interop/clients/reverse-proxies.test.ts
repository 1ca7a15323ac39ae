// Goal: nginx with the manual's configurations does not change what clients can do. Method: one member behind nginx, with
// each configuration as the manual prints it. `delivery/` checks the events that client libraries get through nginx.
// The last tests put nginx before the peer ports of a cluster.
import { once } from 'node:events'
import { existsSync, mkdtempSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type Adapt, Cluster } from '../support/cluster.js'
import { mustEtcdctl } from '../support/etcdctl.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { endingOf } from '../support/member-process.js'
import { docsLocation, reverseProxyLocation, startNginx } from '../support/nginx.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { RudeProxy } from '../support/rude-proxy.js'
import { untilReady } from '../support/until.js'

const key = btoa('key')

async function statusOf(url: string, body: object, host = '127.0.0.1') {
  const call = request(url, { method: 'POST', headers: { host }, agent: false })
  const [response] = (await once(call.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
  return response.resume().statusCode
}

describeWith(['daemon', 'etcdctl', 'nginx'], "nginx with the manual's configuration", () => {
  let cluster: Cluster
  beforeAll(async () => {
    const flags = ['--host-whitelist=etcd.example,127.0.0.1']
    cluster = await Cluster.start({ name: 'reverse-proxies', kinds: ['ours'], flags })
  })
  afterAll(() => cluster?.destroy())
  logsOnFailure(() => cluster)

  const memberUrl = (): string => cluster.endpoints[0] ?? ''

  async function proxy(directives: string, listenOptions?: string): Promise<string> {
    const directory = mkdtempSync(join(cluster.directory, 'nginx-'))
    const nginx = await startNginx(directory, directives, listenOptions)
    onTestFinished(async () => {
      if (nginx.process.kill()) await endingOf(nginx.process)
    })
    await untilReady('nginx listens', () => existsSync(join(directory, 'nginx.pid')))
    return nginx.url
  }
  const gatewayProxy = () => proxy(reverseProxyLocation('proxy_pass', memberUrl()))
  const consoleProxy = async () => `${await proxy(docsLocation(memberUrl()))}/etcd`
  const HTTP_PROXIES = [
    ['the JSON gateway', gatewayProxy],
    ['the console', consoleProxy],
  ] as const

  test.each(HTTP_PROXIES)('for %s lets the member check the host name', async (_, start) => {
    const url = `${await start()}/v3/kv/range`
    expect(await statusOf(url, { key }, 'etcd.example')).toBe(200)
    expect(await statusOf(url, { key }, 'other.example')).toBe(421)
  })

  test.each(HTTP_PROXIES)('for %s passes a value of 1.5 MB', async (_, start) => {
    const value = btoa('x'.repeat(1_500_000))
    expect(await statusOf(`${await start()}/v3/kv/put`, { key, value })).toBe(200)
  })

  test('for the JSON gateway passes each request of an open stream', async () => {
    const call = request(`${await gatewayProxy()}/v3/watch`, { method: 'POST', agent: false })
    onTestFinished(() => void call.destroy())
    const lines: string[] = []
    call.on('response', (response) => {
      createInterface(response)
        .on('line', (line) => lines.push(line))
        .on('error', () => undefined)
    })
    for (const count of [1, 2]) {
      call.write(`${JSON.stringify({ create_request: { key } })}\n`)
      await expect.poll(() => lines).toEqual(Array(count).fill(expect.stringContaining('created')))
    }
  })

  test('for gRPC reuses its connection to the member', async () => {
    const ports = { listen: await freePort(), target: Number(new URL(memberUrl()).port) }
    const relay = new RudeProxy(ports, () => 0)
    await relay.become('pass')
    onTestFinished(() => relay.become('refuse'))
    const directives = reverseProxyLocation('grpc_pass', `http://127.0.0.1:${ports.listen}`)
    const endpoints = [await proxy(directives, 'http2')]
    const putCount = 5
    for (let at = 0; at < putCount; at++) await mustEtcdctl({ endpoints, args: ['put', 'k', 'v'] })
    expect(relay.count).toBeLessThan(putCount)
  })
})

describeWith(['daemon', 'etcdctl', 'nginx'], 'peer ports behind nginx', () => {
  let cluster: Cluster
  logsOnFailure(() => cluster)
  /** Larger than nginx's default limit for a request body. */
  const value = btoa('x'.repeat(1_200_000))

  async function start(size: number, locationOf: (url: string) => string): Promise<void> {
    const adapt: Adapt = async (planned) => {
      const nginx = await startNginx(planned.directory, locationOf(planned.peerUrl))
      onTestFinished(async () => {
        if (nginx.process.kill()) await endingOf(nginx.process)
      })
      return { ...planned, peerUrl: nginx.url, listenPeerUrl: planned.peerUrl }
    }
    const flags = ['--snapshot-count=5', '--snapshot-catchup-entries=2']
    const kinds = Array<'ours'>(size).fill('ours')
    cluster = await Cluster.start({ name: 'proxied-peers', kinds, flags, adapt })
    onTestFinished(() => cluster.destroy())
  }

  test("pass large writes and a snapshot with the manual's configuration", async () => {
    await start(3, (url) => reverseProxyLocation('proxy_pass', url, 2380))
    const put = (url: string | undefined, body: object): Promise<void> =>
      expect.poll(() => statusOf(`${url}/v3/kv/put`, body), { timeout: 30_000 }).toBe(200)
    for (const url of cluster.endpoints) await put(url, { key, value })
    const [writer, lagging] = cluster.members
    await lagging?.stop()
    for (let count = 0; count < 20; count++) await put(writer?.clientUrl, { key })
    lagging?.start()
    await cluster.healthy()
    expect(lagging?.log()).toContain('"applied snapshot"')
  })

  test("log a hint if nginx's default body size limit rejects a message", async () => {
    await start(2, (url) => `location / { proxy_pass ${url}; }`)
    const put = statusOf(`${cluster.endpoints[0]}/v3/kv/put`, { key, value })
    put.catch(() => undefined)
    const logs = (): string => cluster.members.map((member) => member.log()).join()
    await expect.poll(logs, { timeout: 30_000 }).toContain('client_max_body_size 0')
  })
})
