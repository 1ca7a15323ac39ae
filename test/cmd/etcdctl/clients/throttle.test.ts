// Goal: `etcdctl clients throttle` holds back one client on every API and member, and nothing else.
// Method: real clients of in-process members. A rate of 0 makes the results independent of timing.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { request } from 'node:https'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { EtcdClient } from '../../../../src/client/client.js'
import { METHODS } from '../../../../src/client/methods.js'
import { runEtcdctl } from '../../../../src/cmd/etcdctl/program.js'
import { TestCluster } from '../../../../src/index.js'
import { WatchCreateRequest } from '../../../../src/wire/rpc.js'
import { RecordedConsole } from '../recorded-console.js'
import { startSecureCluster } from './secure-cluster.js'

const key = Buffer.from('key')
const BLOCK = ['--calls-per-second', '0']
const plain = () => ({})

type Cluster = Awaited<ReturnType<typeof startSecureCluster>>
const waitingCalls = ({ etcdctl, root }: Cluster) =>
  expect.poll(async () => {
    const { stdout } = await etcdctl(root, 'clients', '-w', 'json')
    return JSON.parse(stdout).throttles[0].waitingCalls
  })

test.each([0, 1])('every API waits, with %i client threads', async (clientThreads) => {
  let auditLog = ''
  const cluster = await startSecureCluster((file) => {
    auditLog = file('audit.log', '')
    return { clientThreads, enableV2: true, auditLog }
  })
  const { urls, browser, root, connect, etcdctl, fetchText, tlsOf } = cluster
  const grpc = connect(browser, { user: 'admin', password: 'pw' })
  const { token } = await grpc.call(METHODS.authenticate, { name: 'admin', password: 'pw' })
  const { ID } = await grpc.call(METHODS.leaseGrant, { TTL: 600 })
  const basic = { authorization: `Basic ${btoa('admin:pw')}` }
  const v2 = (method: string, path: string) => fetchText(browser, path, { method, headers: basic })
  await v2('PUT', '/v2/keys/ttl?value=v&ttl=600')
  expect(await etcdctl(root, 'clients', 'throttle', 'user', 'admin', ...BLOCK)).toEqual({
    code: 0,
    stdout: 'The user admin is blocked for the next 1h0m0s on m1.\n',
    stderr: '',
  })

  const body = JSON.stringify({ key: btoa('key') })
  const post = { method: 'POST', headers: { authorization: token } }
  const socketUrl = `${urls[0]?.replace('https', 'wss')}/v3/watch`
  const socket = new WebSocket(socketUrl, { ...tlsOf(browser), headers: post.headers })
  onTestFinished(() => socket.terminate())
  await once(socket, 'open')
  socket.send(`{"create_request":${body}}`)
  const watch = await grpc.stream(METHODS.watch, {})
  for (const watchId of [7, 8])
    await watch.send({ createRequest: WatchCreateRequest.create({ key: Buffer.of(1), watchId }) })
  await watch.send({ cancelRequest: { watchId: 7 } })
  const rangeStream = await grpc.stream(METHODS.rangeStream, {})
  await rangeStream.send({ key })
  const held = Promise.all([
    grpc.call(METHODS.put, { key, value: Buffer.alloc(100_000, 'v') }),
    rangeStream.responses[Symbol.asyncIterator]().next(),
    fetchText(browser, '/v3/kv/range', post, body),
    once(socket, 'message').then(String),
    v2('PUT', '/v2/keys/k?value=v'),
    v2('GET', '/v2/auth/users'),
  ])
  await waitingCalls(cluster).toBe(9)

  // Writes whose clients give up are dropped.
  const dropped = Buffer.from('dropped')
  const abandoned = [
    ['/v3/kv/put', post, JSON.stringify({ key: btoa('dropped') })] as const,
    ['/v2/keys/dropped', { method: 'PUT', headers: basic }, ''] as const,
  ].map(([path, options, sent]) => {
    const url = new URL(path, urls[0])
    return request(url, { ...tlsOf(browser), agent: false, ...options })
      .on('error', () => undefined)
      .end(sent)
  })
  await waitingCalls(cluster).toBe(11)
  await expect(grpc.call(METHODS.put, { key: dropped }, { timeoutMs: 200 })).rejects.toThrow()
  for (const one of abandoned) one.destroy()
  await waitingCalls(cluster).toBe(9)

  const keepAlive = await grpc.stream(METHODS.leaseKeepAlive, {})
  await keepAlive.send({ ID })
  const renewal = await keepAlive.responses[Symbol.asyncIterator]().next()
  expect(renewal.value).toMatchObject({ TTL: 600 })
  expect(await v2('PUT', '/v2/keys/ttl?refresh=true&ttl=600')).toContain('"ttl":600')
  const asAdmin = (...words: string[]) => etcdctl(browser, '--user', 'admin:pw', ...words)
  expect((await asAdmin('endpoint', 'health')).code).toBe(0)
  expect((await connect(root).call(METHODS.range, { key })).count).toBe(0)

  const lifted = await asAdmin('clients', 'unthrottle', 'user', 'admin')
  expect(lifted.stdout).toBe('Lifted the throttle of the user admin on m1.\n')
  const [, , ...texts] = await held
  const expected = ['"header"', '"created":true', '"action":"set"', '"users"']
  expect(texts).toEqual(expected.map((text) => expect.stringContaining(text)))
  const responses: string[] = []
  for await (const { watchId, created } of watch.responses)
    if (responses.push(`${created ? 'created' : 'canceled'} ${watchId}`) === 3) break
  expect(responses).toEqual(['created 7', 'created 8', 'canceled 7'])
  const { kvs } = await grpc.call(METHODS.range, { key: dropped, rangeEnd: Buffer.of(0) })
  expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(['v'.repeat(100_000)])
  expect(await v2('GET', '/v2/keys/dropped')).toContain('Key not found')
  await expect
    .poll(() => readFileSync(auditLog, 'utf8'))
    .toMatch(/Overview\/Throttle.*"admin","0 calls\/s for 3600000 ms".*Throttle.*"admin","lift"/s)
})

test('a throttle needs root, reaches every member, shows in doctor, and delays no shutdown', async () => {
  const cluster = await startSecureCluster(plain, plain, plain)
  const { members, urls, app, root, connect, etcdctl } = cluster
  const block = ['clients', 'throttle', 'user', 'app', ...BLOCK]
  const denied = await etcdctl(app, ...block)
  expect(denied).toMatchObject({ code: 1, stderr: expect.stringContaining('permission denied') })
  expect(await etcdctl(root, ...block)).toEqual({
    code: 0,
    stdout: 'The user app is blocked for the next 1h0m0s on m1, m2 and m3.\n',
    stderr: '',
  })
  expect((await etcdctl(root, 'doctor')).stdout).toMatch(
    /The user app is blocked.* clients unthrottle user app/s,
  )
  expect((await etcdctl(app, 'doctor')).stdout).toContain('Some clients are throttled.')

  const put = connect(app, { endpoints: urls.slice(2) }).call(METHODS.put, { key })
  const failed = expect(put).rejects.toThrow('etcdserver: server stopped')
  await waitingCalls(cluster).toBe(1)
  await members[2]?.stop()
  await failed
  const partial = await etcdctl(
    root,
    'clients',
    'unthrottle',
    'user',
    'app',
    '--command-timeout=2s',
  )
  expect(partial).toMatchObject({
    code: 1,
    stdout: 'Lifted the throttle of the user app on m1 and m2.\n',
    stderr: expect.stringContaining('Error: m3 did not confirm the change: no response from'),
  })
})

test('without authentication, a blocked host can lift its own throttle', async () => {
  const cluster = await TestCluster.start({ size: 2 })
  onTestFinished(() => cluster.stop())
  const etcdctl = async (...words: readonly string[]) => {
    const console = new RecordedConsole()
    const environment = { ETCDCTL_ENDPOINTS: cluster.endpoints[0] ?? '' }
    const code = await runEtcdctl(['clients', ...words], { console, environment })
    return `${code} ${console.stdout}${console.stderr}`
  }
  expect(await etcdctl('throttle', 'host', '::ffff:127.0.0.1', ...BLOCK)).toMatch(
    /^0 The host 127.0.0.1 is blocked for the next 1h0m0s on \S+ and \S+\.\n$/,
  )
  const client = new EtcdClient({ endpoints: cluster.endpoints.slice(1) })
  onTestFinished(() => client.close())
  const put = client.call(METHODS.put, { key })
  await expect.poll(etcdctl).toContain('Waiting calls: 1.')
  expect(await etcdctl('unthrottle', 'host', '127.0.0.1')).toMatch(/^0 Lifted/)
  await put

  expect(await etcdctl('unthrottle', 'user', 'x')).toBe(
    '0 Warning: the user x was not throttled.\n',
  )
  expect(await etcdctl('throttle', 'user', 'x', ...BLOCK)).toContain('not among the recent clients')
  expect(await etcdctl('throttle', 'host', 'web', ...BLOCK)).toMatch(/^1 .*must be an IP address/s)
  expect(await etcdctl('throttle', 'user', 'x')).toContain('--calls-per-second is required')
  expect(await etcdctl('throttle', 'user', 'x', ...BLOCK, '--for=0s')).toContain('must be positive')
  expect(await etcdctl('throttle', 'x', ...BLOCK)).toContain('the arguments must be')
})
