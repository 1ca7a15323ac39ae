// Goal: a member counts every kind of client for the right user, with and without client threads.
// Method: real clients of an in-process member with mTLS and authentication.
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../../../src/client/methods.js'
import { ClientsRequest, ClientsResponse } from '../../../../src/wire/overviewpb.js'
import { RangeRequest, RequestOp, WatchCreateRequest } from '../../../../src/wire/rpc.js'
import { freePort } from '../../../suites/interop/support/ports.js'
import { startSecureCluster } from './secure-cluster.js'

const CLIENTS = {
  path: '/overviewpb.Overview/Clients',
  request: ClientsRequest,
  response: ClientsResponse,
}
const key = Buffer.from('key')
const value = Buffer.alloc(30_000)
const basic = `Basic ${btoa('admin:pw')}`
const between = (least: number, most: number): unknown =>
  expect.toSatisfy((count: number) => count >= least && count <= most)

test.each([0, 1])('all protocols count, with %i client threads', async (clientThreads) => {
  const metricsUrl = `https://127.0.0.1:${await freePort()}`
  const cluster = await startSecureCluster(() => ({
    clientThreads,
    enableV2: true,
    listenMetricsUrls: [metricsUrl],
  }))
  const { app, browser, root, connect, send, fetchText } = cluster
  const grpc = connect(app)
  const stop = new AbortController()
  const watch = await grpc.stream(METHODS.watch, { signal: stop.signal })
  const keepAlive = await grpc.stream(METHODS.leaseKeepAlive, { signal: stop.signal })
  for (const name of ['a', 'b'])
    await watch.send({ createRequest: WatchCreateRequest.create({ key: Buffer.from(name) }) })
  await keepAlive.send({})
  const byPassword = connect(browser, { user: 'app', password: 'pw' })
  const { token } = await byPassword.call(METHODS.authenticate, { name: 'app', password: 'pw' })
  const headers = (library: string, authorization: string) => ({
    'user-agent': library,
    authorization,
  })
  const v2Watch = await send(browser, '/v2/keys/w?wait=true', { headers: headers('wait', basic) })
  const http2 = connectHttp2(cluster.urls[0] ?? '', cluster.tlsOf(browser))
  onTestFinished(() => http2.destroy())
  const reader = connect(root)
  const listed = async () => {
    const { clients } = await reader.call(CLIENTS, {})
    const nameOf = (one: (typeof clients)[number]): string =>
      `${one.user} ${one.certificate?.subject} ${one.library.replace(/^etcd-client.*/, 'gRPC')}`
    return Object.fromEntries(clients.map((one) => [nameOf(one), one]))
  }

  // On a slow machine, traffic may leave the window before it is listed. It is then sent again.
  const exercise = async () => {
    const before = await listed()
    await grpc.call(METHODS.put, { key, value })
    await grpc.call(METHODS.txn, {
      success: [RequestOp.create({ requestRange: RangeRequest.create({ key }) })],
    })
    await byPassword.call(METHODS.range, { key })
    const body = JSON.stringify({ key: btoa('key') })
    const post = { method: 'POST', headers: headers('json', token) }
    for (const path of ['/v3/kv/range', '/v3/maintenance/status'])
      await fetchText(browser, path, post, body)
    const put = { method: 'PUT', headers: headers('v2', basic) }
    await fetchText(browser, `/v2/keys/k?value=${'v'.repeat(3000)}`, put)
    const wrong = { headers: headers('guess', `Basic ${btoa('admin:wrong')}`) }
    await fetchText(browser, '/v2/keys/k', wrong)
    const range = { ':method': 'POST', ':path': '/v3/kv/range', ...headers('h2', token) }
    await text(http2.request(range).end(body))
    await fetchText(browser, `${metricsUrl}/metrics`, { headers: { 'user-agent': 'scraper' } })
    await expect.poll(async () => (await listed())[' CN=browser scraper']?.connections).toBe(0)
    return Object.fromEntries(
      Object.entries(await listed()).map(([name, client]) => {
        const added = (['calls', 'writes', 'readBytes', 'writtenBytes'] as const).map((field) => [
          field,
          client[field] - (before[name]?.[field] ?? 0),
        ])
        return [name, { ...client, ...Object.fromEntries(added) }]
      }),
    )
  }
  await expect.poll(listed).toMatchObject({ 'app CN=app gRPC': { watches: 2 } })
  await byPassword.call(METHODS.status, {})
  const [oneValue, oneBase64Value] = [between(30_000, 31_000), between(40_000, 42_000)]
  await expect.poll(exercise).toMatchObject({
    'app CN=app gRPC': {
      ...{ host: '127.0.0.1', connections: 1, goneMs: 0, watches: 2, keepAliveStreams: 1 },
      ...{ calls: 2, writes: 1, readBytes: oneValue, writtenBytes: oneValue },
      certificate: { issuer: 'CN=etcd-ca', serial: app.serial },
    },
    'app CN=browser gRPC': { calls: 1, writes: 0, readBytes: oneValue },
    'app CN=browser json': { calls: 2, writes: 0, readBytes: oneBase64Value, connections: 0 },
    'app CN=browser h2': { calls: 1, readBytes: oneBase64Value, connections: 1 },
    'admin CN=browser v2': { calls: 1, writes: 1, writtenBytes: between(3000, 3500) },
    'admin CN=browser wait': { watches: 1, connections: 1 },
    ' CN=browser guess': { calls: 1 },
    ' CN=browser scraper': { calls: 1, readBytes: between(10_000, Infinity) },
  })

  stop.abort()
  await once(v2Watch.on('error', () => undefined).socket.destroy(), 'close')
  await expect.poll(listed).toMatchObject({
    'app CN=app gRPC': { watches: 0, keepAliveStreams: 0, connections: 1 },
    'admin CN=browser wait': { watches: 0, connections: 0 },
  })
})
