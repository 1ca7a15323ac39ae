// Goal: real clients leave an isolated member if they know another one, and otherwise wait for it. Method: three members whose
// peer connections pass through relays. A session writes and reads six keys, or makes one serializable read. During the
// outage it also watches its first key, except in Python. Each library keeps one client for each list of endpoints.
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../../src/client/client.js'
import { overGrpcJs } from '../../../../src/client/grpc-js.js'
import { METHODS } from '../../../../src/client/methods.js'
import { FAILOVER } from '../../../../src/client/watch/watch.js'
import { MemberMetrics } from '../../../../src/diagnosis/member-metrics.js'
import { HealthCheckRequest, HealthCheckResponse } from '../../../../src/wire/grpc-health.js'
import { roundRobinClient } from '../support/clients/round-robin.js'
import { type Adapt, Cluster } from '../support/cluster.js'
import { logsOnFailure } from '../support/logs-on-failure.js'
import { type MemberProcess, ROOT } from '../support/member-process.js'
import { reverseProxyLocation, startNginx } from '../support/nginx.js'
import { PeerRelays } from '../support/peer-relays.js'
import { freePort } from '../support/ports.js'
import { ProxyProcess } from '../support/proxy-process.js'
import { describeWith } from '../support/requirements.js'
import { until, untilReady } from '../support/until.js'

/** Resolves to 'ok', or to the client's error. */
type Session = (name: string, urls: readonly string[]) => Promise<string>

const FLAGS: Readonly<Record<string, string>> = {
  ours1: '--client-threads=0',
  ours2: '--client-threads=1',
  ours3: '--redirect-clients=false',
}
/** Sessions within which a client with all endpoints must succeed. */
const ATTEMPTS_MAX = 4
const HEALTH_CHECK = {
  path: '/grpc.health.v1.Health/Check',
  request: HealthCheckRequest,
  response: HealthCheckResponse,
}

const cleanups: (() => unknown)[] = []
const relays = new PeerRelays()
let sessionCount = 0

const hostOf = (url: string): string => new URL(url).host

const withRelay: Adapt = async (options) => ({
  ...(await relays.adapt(options)),
  constantFlags: [FLAGS[options.name] ?? ''],
})

/** A program that reads `NAME URLS` and prints `NAME RESULT`. */
function external(program: string, ...args: string[]): Session {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'] })
  cleanups.push(() => child.kill())
  const lines: string[] = []
  createInterface(child.stdout).on('line', (line) => lines.push(line))
  return async (name, urls) => {
    child.stdin.write(`${name} ${urls.join(',')}\n`)
    const line = await until(name, () => lines.find((one) => one.startsWith(name)), 60_000)
    return line.slice(name.length + 1)
  }
}

/** The sessions of clients in this process. */
function internal(create: (urls: readonly string[]) => EtcdClient): Session {
  const clients = new Map<string, EtcdClient>()
  const session: Session = async (name, urls) => {
    let client = clients.get(`${urls}`)
    if (client === undefined) {
      const created = create(urls)
      cleanups.push(() => created.close())
      clients.set(`${urls}`, created)
      client = created
      // Wait until the client is connected to every endpoint.
      for (const seen = new Set(); seen.size < urls.length; )
        seen.add((await client.call(METHODS.range, { key: Buffer.from(name) })).header?.memberId)
    }
    if (name.startsWith('serializable')) {
      await client.call(METHODS.range, { key: Buffer.from(name), serializable: true })
      return 'ok'
    }
    const watch = name.startsWith('watch')
      ? client.watch({ key: Buffer.from(`${name}0`) }, { signal: AbortSignal.timeout(30_000) })
      : undefined
    await watch?.created()
    for (let round = 0; round < 6; round++) {
      const key = Buffer.from(`${name}${round}`)
      await client.call(METHODS.put, { key })
      expect((await client.call(METHODS.range, { key })).kvs[0]?.version).toBe(1)
    }
    if (watch === undefined) return 'ok'
    for await (const { events } of watch) if (events.length > 0) return 'ok'
    return 'the watch ended without an event before its timeout'
  }
  return (name, urls) => session(name, urls).catch(String)
}

function clientOf(endpoints: readonly string[]): EtcdClient {
  const client = new EtcdClient({ endpoints })
  onTestFinished(() => client.close())
  return client
}

function grpcJsClient(urls: readonly string[]): EtcdClient {
  const client = roundRobinClient(urls)
  cleanups.push(() => client.close())
  return new EtcdClient({ transport: overGrpcJs(client) })
}

const page = async ({ clientUrl }: MemberProcess, path: string) =>
  (await fetch(`${clientUrl}${path}`)).text()
const metric = async (member: MemberProcess, name: string) =>
  new MemberMetrics(await page(member, '/metrics')).value(`etcd_server_${name}`) ?? 0

describeWith(
  ['daemon', 'etcdctl', 'go-client', 'jetcd-client', 'python3-etcd3', 'nginx'],
  'an isolated member',
  () => {
    let cluster: Cluster
    let sessions: Readonly<Record<string, Session>>
    beforeAll(async () => {
      cluster = await Cluster.start({
        name: 'redirection',
        kinds: ['ours', 'ours', 'ours'],
        adapt: withRelay,
      })
      sessions = {
        own: internal((endpoints) => new EtcdClient({ endpoints })),
        go: external('go-client', '-for=10m', cluster.endpoints[0] ?? '', 'sessions'),
        java: external('jetcd-client', 'sessions'),
        python: external(
          '/usr/bin/python3',
          join(ROOT, 'test/suites/interop/support/clients/sessions.py'),
        ),
      }
    })
    beforeEach(() => {
      // A grpc-js connection that has carried a watch is never drained.
      sessions = { ...sessions, grpcJs: internal(grpcJsClient) }
    })
    afterEach(async () => {
      relays.heal()
      await cluster.healthy()
    })
    logsOnFailure(() => cluster)
    afterAll(async () => {
      for (const cleanup of cleanups) await cleanup()
      relays.close()
      await cluster?.destroy()
    })

    /** Runs a session of each library on each list of endpoints, and returns the failures. */
    async function run(
      libraries: readonly string[],
      lists: readonly (readonly string[])[],
      kind: 'writes' | 'watch' | 'serializable' = 'writes',
    ): Promise<string[]> {
      const results = libraries.flatMap((library) =>
        lists.map(
          async (urls, at) =>
            `${library} ${at}: ${await sessions[library]?.(`${kind}${sessionCount++}/`, urls)}`,
        ),
      )
      return (await Promise.all(results)).filter((result) => !result.endsWith(': ok'))
    }

    async function isolate(member: MemberProcess): Promise<void> {
      const { header } = await clientOf([member.clientUrl]).call(METHODS.status, {})
      relays.isolate(member.name, header?.memberId.toString(16) ?? '')
      await until(
        'the member is unhealthy',
        async () =>
          (await metric(member, 'unhealthy')) === 1 && (await metric(member, 'has_leader')) === 0,
      )
      for (const other of cluster.members.filter((one) => one !== member))
        await untilReady('the others serve', async () => (await page(other, '/readyz')) === 'ok\n')
    }

    async function startProxy(command: string, urls: readonly string[]): Promise<string> {
      const port = await freePort()
      const args = [
        command,
        'start',
        `--listen-addr=127.0.0.1:${port}`,
        `--endpoints=${urls.map(hostOf).join(',')}`,
      ]
      const proxy = new ProxyProcess({
        kind: 'ours',
        name: `${command}-${port}`,
        directory: cluster.directory,
        args,
      })
      onTestFinished(async () => void (await proxy.stop('SIGKILL')))
      proxy.start()
      await clientOf([`127.0.0.1:${port}`]).call(METHODS.memberList, {})
      return `http://127.0.0.1:${port}`
    }

    test.each([
      ['without', 'ours1'],
      ['with', 'ours2'],
    ])(
      'redirects or holds every client, %s client threads',
      { timeout: 180_000 },
      async (_, name) => {
        const member = cluster.member(name)
        const only = [member.clientUrl]
        const all = Object.keys(sessions)
        const [proxyOfAll, proxyOfOne, gateway] = await Promise.all([
          startProxy('grpc-proxy', cluster.endpoints),
          startProxy('grpc-proxy', only),
          startProxy('gateway', only),
        ])
        const nginx = await startNginx(
          cluster.directory,
          reverseProxyLocation('grpc_pass', member.clientUrl),
          'http2',
        )
        onTestFinished(() => void nginx.process.kill())
        await clientOf([nginx.url]).call(METHODS.memberList, {})
        const lists = [only, [proxyOfOne], [gateway], [nginx.url]]
        expect(await run(all, [cluster.endpoints, [proxyOfAll], ...lists])).toEqual([])

        // This client opens its watch on the member, and learns of the others afterwards.
        const key = Buffer.from(`watched-${name}`)
        const client = clientOf(only)
        const watches = [client.watch({ key }, FAILOVER), clientOf([proxyOfAll]).watch({ key })]
        for (const watch of watches) await watch.created()
        // This quiet watch must learn of the later revision before it is moved.
        const metadata = { 'etcd-may-move': 'true' }
        const quiet = clientOf(only).watch({ key: Buffer.from('quiet') }, { metadata })
        await quiet.created()
        const { header } = await client.call(METHODS.put, { key: Buffer.from('busy') })
        client.setEndpoints(cluster.endpoints)

        await isolate(member)
        const local = clientOf(only)
        expect(await page(member, '/readyz')).toContain('linearizable_read failed: no_leader: ')
        expect(await page(member, '/readyz?exclude=linearizable_read')).toBe('ok\n')
        expect(await local.call(HEALTH_CHECK, {})).toEqual({ status: 'NOT_SERVING' })
        await cluster.ctl(['get', 'key', '--consistency=s'], { at: member })
        await expect(local.call(METHODS.put, { key }, { requireLeader: true })).rejects.toThrow(
          'no leader',
        )

        // Without redirection, round robin would fail every session. With it, a call can still meet
        // the moment in which the member lets a client send its queued calls, and time out.
        const leaves = async (library: string, urls: readonly string[]): Promise<void> => {
          for (let attempt = 1; ; attempt++) {
            const [failure] = await run([library], [urls], 'watch')
            if (failure === undefined) return
            expect(failure).toMatch(/timed out|timeout|deadline|ConnectionFailedError/i)
            expect(attempt, failure).toBeLessThan(ATTEMPTS_MAX)
          }
        }
        await Promise.all(
          all.flatMap((library) => [
            leaves(library, cluster.endpoints),
            leaves(library, [proxyOfAll]),
          ]),
        )
        expect(await metric(member, 'redirected_calls_total')).toBeGreaterThanOrEqual(all.length)
        // These clients have only written so far, and were drained.
        expect(await run(all, [[gateway], [nginx.url]], 'serializable')).toEqual([])
        await cluster.ctl(['endpoint', 'status'], { at: member })
        const progress = await quiet[Symbol.asyncIterator]().next()
        expect(progress.value).toMatchObject({ events: [], header: { revision: header?.revision } })
        await clientOf([cluster.member('ours3').clientUrl]).call(METHODS.put, { key })
        for (const watch of watches)
          for await (const { events } of watch) if (events.length > 0) break

        const held = run(all, lists, 'watch')
        // On a slow machine, the outage must still end before the first write times out.
        const latestMs = Date.now() + 3000
        const areHeld = async () =>
          Date.now() > latestMs ||
          (await metric(member, 'proposals_pending')) >= all.length * lists.length
        await Promise.race([held, until('all first writes are held', areHeld)])
        relays.heal()
        expect(await held).toEqual([])
        await until(
          'SERVING',
          async () => (await local.call(HEALTH_CHECK, {})).status === 'SERVING',
        )
      },
    )

    test('drains nothing with --redirect-clients=false', async () => {
      const member = cluster.member('ours3')
      expect(await run(['go'], [[member.clientUrl]])).toEqual([])
      await isolate(member)
      const held = run(['go'], [[member.clientUrl]])
      await until('the write is held', async () => (await metric(member, 'proposals_pending')) > 0)
      relays.heal()
      expect(await held).toEqual([])
      expect(await metric(member, 'redirected_calls_total')).toBe(0)
    })
  },
)
