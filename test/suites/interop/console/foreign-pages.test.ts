// Goal: a foreign web page cannot use any HTTP listener, and the console works under the names of
// its member. Method: Chromium, in which every name below .test resolves to the loopback address.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBrowser } from '../support/clients/browser.js'
import { Cluster } from '../support/cluster.js'
import { endingOf, MANY_PROCESSORS, OURS, spawnLogged } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

describeWith(['daemon', 'etcdctl', 'chromium'], 'web pages', () => {
  const site = createServer((_request, response) => response.end('<title>foreign</title>'))
  const ports = { client: 0, secure: 0, metrics: 0, v2Proxy: 0, grpcProxy: 0, discovery: 0 }
  const children: ReturnType<typeof spawnLogged>[] = []
  let cluster: Cluster
  let browser: Browser
  let page: Page

  const local = (port: number, scheme = 'http'): string => `${scheme}://127.0.0.1:${port}`
  const siteUrl = (name: string): string => `http://${name}:${(site.address() as AddressInfo).port}`
  /** A path that each plaintext listener serves. */
  const reads = () =>
    [
      [ports.client, '/v2/keys/a'],
      [ports.metrics, '/metrics'],
      [ports.v2Proxy, '/v2/keys/a'],
      [ports.grpcProxy, '/proxy/metrics'],
      [ports.discovery, '/metrics'],
    ] as const

  beforeAll(async () => {
    await once(site.listen(0, '127.0.0.1'), 'listening')
    for (const name of Object.keys(ports) as (keyof typeof ports)[]) ports[name] = await freePort()
    const flags = [
      `--listen-client-urls=${local(ports.client)},${local(ports.secure, 'https')}`,
      `--advertise-client-urls=${local(ports.client)},https://member.test:${ports.secure}`,
      `--listen-metrics-urls=${local(ports.metrics)}`,
      ...['--auto-tls', '--client-threads=1', '--bcrypt-cost=4'],
    ]
    const clientUrl = local(ports.client)
    cluster = await Cluster.start({
      name: 'pages',
      kinds: ['ours'],
      flags,
      adapt: async (options) => ({ ...options, clientUrl, environment: MANY_PROCESSORS }),
    })
    await fetch(`${clientUrl}/v2/keys/a?value=stored`, { method: 'PUT' })
    const { directory } = cluster
    for (const args of [
      [
        ...['--proxy=on', `--data-dir=${directory}/proxy`],
        `--initial-cluster=${cluster.initialCluster()}`,
        `--listen-client-urls=${local(ports.v2Proxy)}`,
      ],
      [
        ...['grpc-proxy', 'start', `--endpoints=${clientUrl}`, `--data-dir=${directory}/grpc`],
        `--listen-addr=127.0.0.1:${ports.grpcProxy}`,
      ],
      ['discovery', 'serve', `--etcd=${clientUrl}`, `--addr=127.0.0.1:${ports.discovery}`],
    ])
      children.push(
        spawnLogged([...OURS, ...args], {
          cwd: directory,
          log: `${directory}/${children.length}.log`,
        }),
      )
    for (const [port, path] of reads())
      await untilReady(path, async () => (await fetch(local(port) + path)).ok)
    browser = await startBrowser([
      '--host-resolver-rules=MAP *.test 127.0.0.1',
      '--no-proxy-server',
    ])
    page = await browser.newPage({ ignoreHTTPSErrors: true })
    page.setDefaultTimeout(30_000)
  })
  afterAll(async () => {
    await browser?.close()
    site.close()
    for (const child of children) child.kill()
    await Promise.all(children.map(endingOf))
    await cluster?.destroy()
  })

  const opensWebSocket = (url: string): Promise<unknown> =>
    page.evaluate(`new Promise((resolve) => {
      const socket = new WebSocket('${url.replace('http', 'ws')}/v3/watch')
      socket.onopen = () => resolve(true)
      socket.onerror = () => resolve(false)
    })`)

  test('a page of another origin can neither read nor write', async () => {
    await page.goto(siteUrl('localhost'))
    const members = [local(ports.client), local(ports.secure, 'https')]
    for (const url of [
      ...reads().map(([port, path]) => local(port) + path),
      `${members[1]}/health`,
    ])
      expect(await page.evaluate(`fetch('${url}').then(() => 'read', () => '')`), url).toBe('')
    for (const url of [...members, local(ports.v2Proxy)]) {
      const post = `{ method: 'POST', mode: 'no-cors', body: '{"key":"YQ=="}' }`
      for (const path of ['v3/kv/put', 'v2/keys/planted'])
        await page.evaluate(`fetch('${url}/${path}', ${post}).catch(() => {})`)
    }
    for (const url of members) expect(await opensWebSocket(url), url).toBe(false)
    const action = `${local(ports.client)}/v2/keys/planted`
    await page.setContent(`<form method="post" action="${action}"><button>Send</button></form>`)
    await page.getByRole('button').click()
    await page.getByText(`--cors=${siteUrl('localhost')}`).waitFor()
    expect((await fetch(action)).status).toBe(404)
    expect(await cluster.ctl(['get', 'a'])).toBe('')
  })

  test('a page under a rebound name is rejected, whichever headers it sets', async () => {
    for (const [port, path] of reads()) {
      const url = `http://rebound.test:${port}`
      // The rejection stands in for the attacker's page: it has the same origin.
      expect((await page.goto(url + path))?.status(), url).toBe(403)
      for (const headers of [
        {},
        { 'Accept-Language': '', 'User-Agent': 'curl', 'Accept-Encoding': 'gzip' },
        { 'Accept-Language': '*', 'Sec-Fetch-Mode': 'cors', Range: 'bytes=0-' },
      ]) {
        const init = JSON.stringify({ headers, referrerPolicy: 'no-referrer' })
        expect(await page.evaluate(`fetch('${path}', ${init}).then((r) => r.status)`)).toBe(403)
      }
      expect(await opensWebSocket(url)).toBe(false)
    }
  })

  test('a browser can use each listener under its address', async () => {
    for (const [port, path] of reads()) {
      await page.goto(`${local(port)}/none`)
      expect(await page.evaluate(`fetch('${path}').then((r) => r.status)`), path).toBe(200)
    }
  })

  test('the console names the flag that another name needs', async () => {
    await page.goto(`http://other.test:${ports.client}/`)
    await page.getByText(`--cors=http://other.test:${ports.client}`).waitFor()
  })

  test('the console works under an advertised name, and its login opens the v2 keys', async () => {
    for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      await cluster.ctl(line.split(' '))
    for (const url of [`http://member.test:${ports.client}`, `https://any.test:${ports.secure}`]) {
      await page.goto(`${url}/console/#/v2`)
      await page.getByLabel('User', { exact: true }).fill('root')
      await page.getByLabel('Password').fill('secret')
      await page.getByRole('dialog').getByRole('button', { name: 'Sign in' }).click()
      await page.getByText('stored').waitFor()
      expect(await opensWebSocket(url)).toBe(true)
    }
  })

  test('the v2 proxy forwards the password of a v3 user', async () => {
    const url = `${local(ports.v2Proxy)}/v2/keys/a`
    const headers = { authorization: `Basic ${btoa('root:secret')}` }
    expect([(await fetch(url)).status, (await fetch(url, { headers })).status]).toEqual([401, 200])
  })
})
