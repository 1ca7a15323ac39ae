// Goal: member keys lock out no legitimate member, and cost no request. Method: in-process members
// with authentication, which start in each of the ways that the manual describes.
import { once } from 'node:events'
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { NO_MEMBER } from '../../../src/base/ids.js'
import { METHODS } from '../../../src/client/methods.js'
import { fetchMembers } from '../../../src/net/peer/calls/cluster-discovery.js'
import { MemberKey } from '../../../src/platform/member-key/member-key.js'
import { run } from '../../cmd/etcdutl/offline.js'
import { issue } from '../../platform/tls/issuer.js'
import { freePort } from '../../suites/interop/support/ports.js'
import { eventually } from '../../support/until.js'
import { KeyedCluster } from './keyed-cluster.js'

const EXISTING = { initialClusterState: 'existing' } as const
const fileOf = (cluster: KeyedCluster, name: string, file: string): string =>
  join(cluster.dataDir(name), 'member', file)

test('no key exists without authentication, and the change to TLS loses no write', async () => {
  const cluster = new KeyedCluster()
  await cluster.bootstrap(['m1', 'm2', 'm3'])
  for (const file of ['key.pem', 'peer-keys'])
    expect(existsSync(fileOf(cluster, 'm1', file))).toBe(false)
  await cluster.enableAuth()
  // Each member has replaced the four streams that it reads.
  const isSecured = (): boolean =>
    [...cluster.running.keys()].every(
      (name) => (cluster.logs.get(name)?.match(/lost TCP.*"EOF"/g)?.length ?? 0) >= 4,
    )
  const writers = [...cluster.running.keys()].map(async (name) => {
    const root = cluster.root(name)
    while (!isSecured()) await root.call(METHODS.put, { key: Buffer.from(name) })
  })
  await Promise.all(writers)
  await cluster.expectServing()
})

test('a member accepts a leader that joined while it was down', async () => {
  const cluster = await KeyedCluster.withAuth({ snapshotCount: 5, snapshotCatchupEntries: 1 })
  await cluster.stop('m3')
  const peerURLs = [await cluster.plan('m4')]
  const { member } = await eventually(() =>
    cluster.root().call(METHODS.memberAdd, { peerURLs, isLearner: true }),
  )
  const ID = member?.ID ?? NO_MEMBER
  await cluster.start('m4', EXISTING)
  await eventually(() => cluster.root().call(METHODS.memberPromote, { ID }))
  await eventually(async () => {
    const moves = ['m1', 'm2'].map((at) =>
      cluster.root(at).call(METHODS.moveLeader, { targetID: ID }),
    )
    await Promise.allSettled(moves)
    expect((await cluster.root('m4').call(METHODS.status, {})).leader).toBe(ID)
  })
  await cluster.untilKeys(4)
  await cluster.start('m3')
  expect((await cluster.root('m3').call(METHODS.status, {})).leader).toBe(ID)
  await cluster.untilKeys(4)
  await cluster.expectServing()
})

test('a changed peer URL, a repair, and --join on a new disk need no further step', async () => {
  const cluster = await KeyedCluster.withAuth({ snapshotCount: 5, snapshotCatchupEntries: 1 })
  const ID = await cluster.idOf('m3')
  await cluster.root().call(METHODS.memberUpdate, { ID, peerURLs: [await cluster.plan('m3')] })
  await cluster.stop('m3')
  await cluster.start('m3')
  await cluster.untilKeys(3)
  await cluster.expectServing()

  await cluster.stop('m3')
  rmSync(fileOf(cluster, 'm3', 'leveldb'), { recursive: true })
  await cluster.start('m3')
  await cluster.expectServing()

  await cluster.stop('m3')
  rmSync(cluster.dataDir('m3'), { recursive: true })
  const credentials = { joinUser: 'root', joinPassword: 'pw' }
  const join = ['m1', 'm2'].map((name) => cluster.peerUrls.get(name) ?? '')
  await cluster.start('m3', { ...EXISTING, ...credentials, join })
  await cluster.untilKeys(3)
  await cluster.expectServing()
})

test('a cluster starts without its key files, and a survivor with --force-new-cluster', async () => {
  const cluster = await KeyedCluster.withAuth()
  const oldKeys = cluster.record('m1').members.map(({ key }) => key)
  await cluster.stop('m1', 'm2', 'm3')
  rmSync(fileOf(cluster, 'm1', 'key.pem'))
  writeFileSync(fileOf(cluster, 'm1', 'peer-keys'), '{"index":')
  writeFileSync(fileOf(cluster, 'm2', 'key.pem'), 'corrupt')
  rmSync(fileOf(cluster, 'm3', 'key.pem'))
  await cluster.startAll('m1', 'm2', 'm3')
  await eventually(() => {
    const keys = cluster.record('m1').members.map(({ key }) => key)
    expect(keys.filter((key) => key !== undefined && !oldKeys.includes(key))).toHaveLength(3)
  })

  await cluster.stop('m1', 'm2', 'm3')
  await cluster.start('m1', { forceNewCluster: true })
  cluster.peerUrls.delete('m2')
  cluster.peerUrls.delete('m3')
  const peerURLs = [await cluster.plan('m4')]
  await cluster.root().call(METHODS.memberAdd, { peerURLs })
  await cluster.start('m4', EXISTING)
  await cluster.untilKeys(2)
  await cluster.expectServing()
})

test('restored and rescued members begin without the old keys', async () => {
  const cluster = await KeyedCluster.withAuth({ enableV2: true })
  const names = [...cluster.peerUrls.keys()]
  const saved = join(cluster.directory, 'saved.db')
  const chunks: Uint8Array[] = []
  const stream = cluster.root().stream(METHODS.snapshot)
  await stream.send({})
  await stream.end()
  for await (const { blob } of stream.responses) chunks.push(Uint8Array.from(blob))
  writeFileSync(saved, Buffer.concat(chunks))
  const initial = `--initial-cluster=${[...cluster.peerUrls].map((pair) => pair.join('=')).join()}`
  const old = cluster.dataDir('old')
  for (const command of [
    ['snapshot', 'restore', saved],
    ['rescue', old],
  ]) {
    await cluster.stop(...names)
    rmSync(old, { recursive: true, force: true })
    renameSync(cluster.dataDir('m1'), old)
    for (const [name, url] of cluster.peerUrls) {
      rmSync(cluster.dataDir(name), { recursive: true, force: true })
      const own = [`--name=${name}`, `--initial-advertise-peer-urls=${url}`]
      const ended = await run(...command, ...own, initial, `--data-dir=${cluster.dataDir(name)}`)
      expect(ended).toMatchObject({ code: 0 })
    }
    await cluster.startAll(...names)
    await cluster.untilKeys(3)
    await cluster.expectServing()
  }
})

test('members change from TLS to mTLS one at a time, and withdraw their keys', async () => {
  const ca = await issue('ca', { authority: true })
  const own = await issue('member', {}, ca)
  const cluster = new KeyedCluster()
  const save = (name: string, pem: string): string => {
    writeFileSync(join(cluster.directory, name), pem)
    return join(cluster.directory, name)
  }
  const peerTrustedCaFile = save('ca', ca.cert)
  vi.stubEnv('SSL_CERT_FILE', peerTrustedCaFile)
  onTestFinished(() => void vi.unstubAllEnvs())
  const tls = { peerCertFile: save('cert', own.cert), peerKeyFile: save('key', own.key) }
  const names = ['m1', 'm2', 'm3']
  for (const name of names) await cluster.plan(name, 'https')
  await Promise.all(names.map((name) => cluster.start(name, tls)))
  await cluster.enableAuth()
  await cluster.untilKeys(3)
  for (const [at, name] of names.entries()) {
    await cluster.stop(name)
    await cluster.start(name, { ...tls, peerTrustedCaFile })
    await cluster.untilKeys(2 - at)
    await cluster.expectServing()
  }
  // No key opens a port that requires a certificate.
  const key = new MemberKey(readFileSync(fileOf(cluster, 'm2', 'key.pem'), 'utf8'))
  const pin = { name: '', connect: (target: object) => key.connect(target, undefined) }
  const calls = { dialTimeoutMs: 60_000, timeoutMs: 60_000, pinOf: () => pin }
  expect(await fetchMembers([cluster.peerUrls.get('m1') ?? ''], calls)).toBeUndefined()
})

test('a member behind an HTTP proxy gets no key, and the metrics name it', async () => {
  const cluster = new KeyedCluster()
  for (const name of ['m1', 'm2', 'm3']) await cluster.plan(name)
  const port = await freePort()
  let handshakes = 0
  const proxy = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming
    const outgoing = request({ host: '127.0.0.1', port, method, path, headers, agent: false })
    outgoing.on('error', () => response.destroy())
    outgoing.on('response', (upstream) => {
      response.writeHead(upstream.statusCode ?? 0, upstream.headers).flushHeaders()
      upstream.on('error', () => response.destroy()).pipe(response)
    })
    response.on('close', () => outgoing.destroy())
    incoming.pipe(outgoing)
  }).on('clientError', (error: NodeJS.ErrnoException, socket) => {
    if (error.code === 'HPE_INVALID_METHOD') handshakes++
    socket.destroy()
  })
  onTestFinished(() => proxy.close().closeAllConnections())
  const advertised = new URL(cluster.peerUrls.get('m3') ?? '')
  await once(proxy.listen(Number(advertised.port), '127.0.0.1'), 'listening')
  await Promise.all([
    cluster.startAll('m1', 'm2'),
    cluster.start('m3', { listenPeerUrls: [`http://127.0.0.1:${port}`] }),
  ])
  await cluster.enableAuth()
  await cluster.untilKeys(2)
  await eventually(() => expect(handshakes).toBeGreaterThan(2))
  const metrics = await (await fetch(`${cluster.running.get('m1')?.clientUrl}/metrics`)).text()
  expect(metrics.match(/^etcd_network_member_without_key.*/gm)).toEqual([
    `etcd_network_member_without_key{Member="${(await cluster.idOf('m3')).toString(16)}"} 1`,
  ])
  await cluster.stop('m2')
  await cluster.expectServing()
})
